"""A shop on Django, with a fenced write through the ORM and a download under a lock."""

import os
import time
from collections.abc import Iterator

from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.db import connection, models
from django.http import HttpRequest, HttpResponse, StreamingHttpResponse
from django.urls import path
from django.views.decorators.http import require_POST
from psycopg.conninfo import conninfo_to_dict

import lockkeeper
from lockkeeper import guard

database = conninfo_to_dict(os.environ["DATABASE_URL"])
settings.configure(
    ROOT_URLCONF=__name__,
    ALLOWED_HOSTS=["127.0.0.1"],
    DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": database["dbname"], "OPTIONS": database}},
)
application = get_wsgi_application()

# If the server forks after this line, each worker gets a session of its own.
keeper = lockkeeper.connect()


class Shipment(models.Model):
    order_id = models.IntegerField()

    class Meta:
        app_label = "shop"
        db_table = "shipments"


@require_POST
def ship(request: HttpRequest, order: int) -> HttpResponse:
    guard.install(connection)  # A project with migrations does this in one that has `atomic = False`.
    with keeper.lock(f"orders/{order}", timeout=30) as lock, guard.transaction(connection, lock):
        Shipment.objects.create(order_id=order)
    return HttpResponse(str(lock.token))


def download(request: HttpRequest, number: int) -> StreamingHttpResponse:
    def rows() -> Iterator[str]:
        with keeper.lock(f"reports/{number}", timeout=30) as lock:
            for row in range(3000):
                lock.assert_held()
                yield f"{row}\n"
                time.sleep(0.1)

    return StreamingHttpResponse(rows())


urlpatterns = [path("shipments/<int:order>", ship), path("reports/<int:number>", download)]
