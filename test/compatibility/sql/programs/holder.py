"""See frozen-holders.test.ts, which adds pay.py from the manual, and the model."""

import os
import sys
import time
from pathlib import Path

import django
from django.conf import settings
from django.db import Error, connection, migrations
from django.db.migrations.state import ProjectState
from psycopg.conninfo import conninfo_to_dict

import lockkeeper

database = conninfo_to_dict(os.environ["DATABASE_URL"])
settings.configure(
    INSTALLED_APPS=["shop"],
    DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": database["dbname"], "OPTIONS": database}},
)
django.setup()


def main():
    from pay import pay

    with connection.schema_editor() as editor:
        migrations.RunSQL(Path(sys.argv[1]).read_text()).database_forwards(
            "shop", editor, ProjectState(), ProjectState()
        )
    lock = lockkeeper.connect(ttl=8).lock("accounts/7")
    while True:
        try:
            if not pay(7, lock.token):
                return print("stale", flush=True)
            print("paid", flush=True)
        except Error as error:
            print("failed:", repr(error), flush=True)
            connection.close()
        time.sleep(0.05)


main()
