"""A type of Pydantic 2 for 64-bit ids."""

import re
from typing import Annotated

from pydantic import PlainSerializer, PlainValidator, WithJsonSchema

__all__ = ["Id64"]

DECIMAL = "^(0|[1-9][0-9]{0,19})$"


def validate(value: object) -> int:
    if isinstance(value, str) and re.fullmatch(DECIMAL, value):
        value = int(value)
    # A float has lost digits already.
    if isinstance(value, bool) or not isinstance(value, int) or not 0 <= value < 1 << 64:
        raise ValueError("an id must be an integer of up to 64 bits, or its decimal digits as a string")
    return value


Id64 = Annotated[
    int,
    PlainValidator(validate),
    PlainSerializer(str, return_type=str, when_used="json"),
    WithJsonSchema({"type": "string", "pattern": DECIMAL}),
]
"""An int in Python and a string in JSON, because JavaScript rounds numbers above 2^53."""
