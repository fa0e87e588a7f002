# SPDX-License-Identifier: BSD-3-Clause
"""Compares NBD exports and files with an image, without reading their holes."""

import errno
import os
from collections.abc import Callable, Iterator
from typing import Any

import nbd  # type: ignore

from image import PIECE, Image, pieces_of
from pair import Failure

REQUEST_MAX = (1 << 32) - PIECE
DATA_MAX = 1 << 30  # far more than any step writes

Extents = Iterator[tuple[int, int]]


def _compare(what: str, image: Image, size: int, extents: Extents,
             read: Callable[[int, int], bytes]) -> None:
    data: set[int] = set()
    for offset, length in extents:
        if len(data) * PIECE + length > DATA_MAX:
            raise Failure(f'{what} reports holes as data: {length} bytes at '
                          f'{offset}')
        data.update(pieces_of(offset, length))
    for number in sorted(data | image.pieces.keys()):
        offset = number * PIECE
        got = read(min(PIECE, size - offset), offset)
        wanted = image.piece(number)[:size - offset]
        if got != wanted:
            first = next((i for i, (one, other) in enumerate(zip(got, wanted))
                          if one != other), len(got))
            raise Failure(
                f'wrong data in {what} at {offset + first} (piece {number}): '
                f'{got[first:first + 8].hex()}, expected '
                f'{wanted[first:first + 8].hex()}')
        if number not in data:
            raise Failure(f'{what} reports the data of piece {number} as zeros')


def connect(uri: str) -> Any:
    handle = nbd.NBD()
    handle.add_meta_context(nbd.CONTEXT_BASE_ALLOCATION)
    handle.connect_uri(uri)
    return handle


def _export_extents(handle: Any) -> Extents:
    offset, size = 0, handle.get_size()
    while offset < size:
        found: list[int] = []
        handle.block_status(
            min(REQUEST_MAX, size - offset), offset,
            lambda _context, _offset, entries, _error: found.extend(entries))
        for length, flags in zip(found[::2], found[1::2]):
            if not flags & nbd.STATE_ZERO:
                yield offset, length
            offset += length


def compare_export(what: str, handle: Any, image: Image) -> None:
    if handle.get_size() != image.size:
        raise Failure(f'{what} has {handle.get_size()} bytes, expected '
                      f'{image.size}')
    _compare(what, image, image.size, _export_extents(handle), handle.pread)


def _file_extents(fd: int) -> Extents:
    end = 0
    while True:
        try:
            begin = os.lseek(fd, end, os.SEEK_DATA)
        except OSError as error:
            if error.errno != errno.ENXIO:
                raise
            return
        end = os.lseek(fd, begin, os.SEEK_HOLE)
        yield begin, end - begin


def compare_file(what: str, path: str, image: Image) -> None:
    """The file may be larger than the image, if the rest contains zeros."""
    with open(path, 'rb') as file:
        fd, size = file.fileno(), os.path.getsize(path)
        if size < image.size:
            raise Failure(f'{what} has {size} bytes, expected {image.size}')
        _compare(what, image, size, _file_extents(fd),
                 lambda length, offset: os.pread(fd, length, offset))
