# SPDX-License-Identifier: BSD-3-Clause
"""The content of a sparse volume or snapshot of any size."""

from collections.abc import Iterator

PIECE = 64 * 1024  # the unit of the lists of changes
ZEROS = bytes(PIECE)


def pieces_of(offset: int, length: int) -> range:
    """Returns the numbers of the pieces that overlap a range of bytes."""
    return range(offset // PIECE, (offset + length + PIECE - 1) // PIECE)


class Image:
    """Stores only pieces that contain data.  Copies share their pieces."""

    def __init__(self, size: int) -> None:
        self.size = size
        self.pieces: dict[int, bytes] = {}

    def copy(self) -> 'Image':
        image = Image(self.size)
        image.pieces = dict(self.pieces)
        return image

    def piece(self, number: int) -> bytes:
        return self.pieces.get(number, ZEROS)

    def write(self, offset: int, data: bytes) -> set[int]:
        """Returns the pieces that count as written."""
        numbers = pieces_of(offset, len(data))
        for number in numbers:
            begin = number * PIECE - offset
            self._replace(number, max(-begin, 0),
                          data[max(begin, 0):begin + PIECE])
        return set(numbers)

    def zero(self, offset: int, length: int) -> set[int]:
        """Returns the pieces that count as written: those that had data."""
        within = pieces_of(offset, length)
        numbers = {number for number in self.pieces if number in within}
        for number in numbers:
            begin = max(offset - number * PIECE, 0)
            end = min(offset + length - number * PIECE, PIECE)
            self._replace(number, begin, ZEROS[begin:end])
        return numbers

    def _replace(self, number: int, begin: int, data: bytes) -> None:
        old = self.piece(number)
        new = old[:begin] + data + old[begin + len(data):]
        if new == ZEROS:
            self.pieces.pop(number, None)
        else:
            self.pieces[number] = new

    def differences(self, older: 'Image') -> Iterator[int]:
        """Yields the pieces of this image that have other content in OLDER."""
        for number in self.pieces.keys() | older.pieces.keys():
            length = max(self.size - number * PIECE, 0)
            if self.piece(number)[:length] != older.piece(number)[:length]:
                yield number
