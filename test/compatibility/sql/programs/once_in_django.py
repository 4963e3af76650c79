"""Runs each statement as the work of `once` in a transaction that is rolled back, and prints the next caller's result.

The arguments are the URL of a MySQL database and the statements.
"""

import sys
from functools import partial
from urllib.parse import urlsplit

import django
import pymysql
from django.conf import settings
from django.db import connection, transaction

import lockkeeper

pymysql.install_as_MySQLdb()
url = urlsplit(sys.argv[1])
database = {"NAME": url.path[1:], "USER": url.username, "HOST": url.hostname, "PORT": url.port}
settings.configure(DATABASES={"default": {"ENGINE": "django.db.backends.mysql", **database}})
django.setup()


def work(statement: str, _: lockkeeper.Lock) -> str:
    with connection.cursor() as cursor:
        if statement.isidentifier():
            cursor.callproc(statement)
        else:
            cursor.execute(statement)
    return "stored"


with lockkeeper.connect() as keeper:
    for number, statement in enumerate(sys.argv[2:]):
        with transaction.atomic():
            with connection.cursor() as cursor:
                cursor.execute("insert into orders values (0)")
            keeper.once(f"orders/{number}", partial(work, statement), ttl=600)
            transaction.set_rollback(True)
        try:
            print(keeper.once(f"orders/{number}", lambda _: "again", ttl=600))
        except lockkeeper.LockkeeperError as error:
            print(error.outcome)
