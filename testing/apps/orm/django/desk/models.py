"""Users, and tickets that may belong to a user."""

from django.conf import settings
from django.db import models


class User(models.Model):
    name = models.TextField()

    if settings.IS_NEXT:
        id = models.BigAutoField(primary_key=True)

    class Meta:
        db_table = "users"


class Ticket(models.Model):
    user = models.ForeignKey(User, null=True, on_delete=models.SET_NULL)

    class Meta:
        db_table = "tickets"
