"""Makes graphene-django write ids as GraphQL's `ID`, a string. A model with an `IdField` imports this module."""

from graphene_django.converter import convert_django_field, convert_field_to_id

from idgen.django import IdField

convert_django_field.register(IdField, convert_field_to_id)
