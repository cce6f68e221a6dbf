"""Fills in a file of answers, as an operator does."""

import re
from pathlib import Path


def answer(file: Path, answers: dict[str, str]) -> None:
    """Replaces each "?" with the TOML value for its key. The file must ask for exactly these keys."""
    question = re.compile(r'^(.+?) = "\?"', re.MULTILINE)
    text = file.read_text()
    assert set(question.findall(text)) == answers.keys(), text
    file.write_text(question.sub(lambda found: f"{found[1]} = {answers[found[1]]}", text))
