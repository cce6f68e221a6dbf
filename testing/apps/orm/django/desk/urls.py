"""The routes that deploy.py calls."""

from django.conf import settings
from django.db import connection
from django.db.models import Count
from django.http import Http404, HttpResponsePermanentRedirect, JsonResponse
from django.urls import path

from desk.models import Ticket, User


def add_user(request, name):
    return JsonResponse({"id": str(User.objects.create(name=name).pk)})


def user(request, id):
    found = User.objects.annotate(tickets=Count("ticket")).filter(pk=id).first()
    if found:
        return JsonResponse({"id": str(found.pk), "name": found.name, "tickets": found.tickets})
    if settings.IS_NEXT:
        with connection.cursor() as cursor:
            cursor.execute("SELECT new_id FROM idgen_migrate.lookup_users WHERE old_id = %s", [id])
            if row := cursor.fetchone():
                return HttpResponsePermanentRedirect(f"/users/{row[0]}")
    raise Http404


def add_ticket(request, id):
    return JsonResponse({"id": str(Ticket.objects.create(user=User.objects.get(pk=id)).pk)})


def assign(request, id, user=None):
    ticket = Ticket.objects.select_for_update().get(pk=id)
    ticket.user_id = user
    ticket.save()
    return JsonResponse({})


def delete_ticket(request, id):
    Ticket.objects.get(pk=id).delete()
    return JsonResponse({})


urlpatterns = [
    path("names/<name>", add_user),
    path("users/<int:id>", user),
    path("users/<int:id>/tickets", add_ticket),
    path("tickets/<int:id>/assign/<int:user>", assign),
    path("tickets/<int:id>/assign", assign),
    path("tickets/<int:id>/delete", delete_ticket),
]
