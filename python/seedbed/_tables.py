"""The tables of a report, read from its `tables.md`, for a terminal and for a notebook."""

import html
import re
from dataclasses import dataclass, field

# Of a longer table, the first rows are shown.
_ROWS_MAX = 50
_TITLE = "### "
_CELL = re.compile(r"\| ((?:\\.|[^\\|])*) (?=\|)")
_ESCAPED = re.compile(r"\\(.)")
_DASHES = re.compile(r"(\| :?---:? )+\|")


@dataclass
class Table:
    """A table as the report has it. Its first row is its heading."""

    title: str
    rows: list[list[str]] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)

    def _notes(self) -> list[str]:
        left_out = len(self.rows) - 1 - _ROWS_MAX
        return [*([f"The report has {left_out} more rows."] if left_out > 0 else []), *self.notes]

    def as_text(self) -> str:
        rows = self.rows[: _ROWS_MAX + 1]
        widths = [max(map(len, column)) for column in zip(*rows, strict=False)]
        lines = ("  ".join(cell.rjust(width) for cell, width in zip(row, widths, strict=False)) for row in rows)
        return "\n".join([self.title, *lines, *self._notes()])

    def as_html(self) -> str:
        def cells(row: list[str], tag: str) -> str:
            return f"<tr>{''.join(f'<{tag}>{html.escape(cell)}</{tag}>' for cell in row)}</tr>"

        head = "".join(cells(row, "th") for row in self.rows[:1])
        body = "".join(cells(row, "td") for row in self.rows[1 : _ROWS_MAX + 1])
        notes = "".join(f"<p><small>{html.escape(note)}</small></p>" for note in self._notes())
        return f"<h4>{html.escape(self.title)}</h4><table><thead>{head}</thead><tbody>{body}</tbody></table>{notes}"


def read(markdown: str) -> list[Table]:
    """The tables in the text of `tables.md`."""
    tables: list[Table] = []
    for line in markdown.split("\n"):
        if line.startswith(_TITLE):
            tables.append(Table(_ESCAPED.sub(r"\1", line.removeprefix(_TITLE))))
        elif not tables or not line or _DASHES.fullmatch(line):
            continue
        elif line.startswith("|"):
            tables[-1].rows.append([_ESCAPED.sub(r"\1", cell) for cell in _CELL.findall(line)])
        else:
            tables[-1].notes.append(_ESCAPED.sub(r"\1", line))
    return tables
