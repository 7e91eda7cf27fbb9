"""The web page for labelling images. It is served on loopback only, until all questions are answered."""

from __future__ import annotations

import io
import json
import re
from collections.abc import Callable
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

from ..errors import HoneError
from .pictures import decoded
from .questions import Questions

__all__ = ["serve", "server"]

MAX_SIDE = 1600
"""The maximum length of an image's longer side, in pixels."""
LOOPBACK = re.compile(r"(localhost|127\.0\.0\.1|\[::1\])(:\d+)?")
"""The accepted Host headers. Any other indicates DNS rebinding by another site."""


def serve(questions: Questions, port: int, tell: Callable[[str], None]) -> None:
    """Announces the page's URL, and returns when its questions are answered."""
    with server(questions, port) as page:
        tell(f"Label {len(questions.asked)} images in a local browser, at http://127.0.0.1:{page.server_port}/")
        page.serve_forever(poll_interval=0.1)


def server(questions: Questions, port: int = 0) -> ThreadingHTTPServer:
    """The page's server, which shuts down when all questions are answered.

    A question asks for the levels of some factors in one image. Besides the page and its state, the server has the
    image of question N at /picture/N, and example N of a level at /example/FACTOR/LEVEL/N. The page posts each /answer,
    then /again to get doubtful images once more, and finally /done.
    """

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            picture = re.fullmatch(r"/picture/(\d+)", self.path)
            example = re.fullmatch(r"/example/([^/]+)/(\d+)/(\d+)", self.path)

            if self.path == "/":
                self._respond(Path(__file__).with_name("page.html").read_bytes(), "text/html; charset=utf-8")
            elif self.path == "/questions":
                self._respond_json(_state(questions))
            elif picture:
                question = questions.asked[int(picture[1])]
                self._respond(_png(question.picture.path), "image/png")
            elif example:
                factor, level, number = example.groups()
                paths = questions.folder.examples(factor, int(level))
                self._respond(paths[int(number)].read_bytes(), "image/png")
            else:
                self.send_error(HTTPStatus.NOT_FOUND)

        def do_POST(self) -> None:
            if self.headers.get_content_type() != "application/json":  # rejects cross-site form posts
                self.send_error(HTTPStatus.UNSUPPORTED_MEDIA_TYPE)
                return

            body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            if self.path == "/answer":
                questions.say(body["question"], body["levels"])
                self._respond_json({})
            elif self.path == "/again":
                questions.look_again()
                self._respond_json(_state(questions))
            elif self.path == "/done":
                self._respond_json({})
                page.shutdown()
            else:
                self.send_error(HTTPStatus.NOT_FOUND)

        def parse_request(self) -> bool:
            """Rejects a request of any method unless its Host is local."""
            if not super().parse_request():
                return False
            if LOOPBACK.fullmatch(self.headers.get("Host", "")):
                return True
            self.send_error(HTTPStatus.FORBIDDEN, "this page accepts only local requests")
            return False

        def handle_one_request(self) -> None:
            """Turns the errors that a bad request causes, such as an index out of range, into a 400 response."""
            try:
                super().handle_one_request()
            except (HoneError, LookupError, ValueError, TypeError, OSError) as error:
                self.close_connection = True
                if not isinstance(error, ConnectionError):
                    self.send_error(HTTPStatus.BAD_REQUEST, explain=str(error))

        def _respond_json(self, value: Any) -> None:
            self._respond(json.dumps(value).encode(), "application/json")

        def _respond(self, body: bytes, kind: str) -> None:
            self.send_response(HTTPStatus.OK)
            self.send_header("Content-Type", kind)
            self.send_header("Content-Length", str(len(body)))
            self.send_header("Cache-Control", "no-store")
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_: object) -> None:
            pass  # no access log in the user's terminal

    page = ThreadingHTTPServer(("127.0.0.1", port), Handler)
    return page


def _state(questions: Questions) -> dict[str, Any]:
    """The page's state: everything except the images."""
    return {
        "factors": {
            name: {
                "levels": factor.levels,
                "none": questions.choices(name)[-1],  # the one choice that is not a level
                "examples": [len(questions.folder.examples(name, level)) for level in range(len(factor.levels))],
            }
            for name, factor in questions.learnt.factors.items()
        },
        "questions": [
            {"name": question.picture.name, "factors": question.factors, "again": question.again, "answer": answer}
            for question, answer in zip(questions.asked, questions.answers)
        ],
    }


def _png(path: Path) -> bytes:
    """Converts an image to PNG for the browser, with the orientation and brightness that taggers see."""
    png = io.BytesIO()
    decoded(path.read_bytes(), str(path), MAX_SIDE).save(png, "PNG", compress_level=1)
    return png.getvalue()
