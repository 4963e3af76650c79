"""Configures gunicorn. Django's ORM works with greenlets only if gevent patches the process before it loads."""

from gevent import monkey

monkey.patch_all()
worker_class = "gevent"
preload_app = True
