"""The Python side of warm calls. It needs only the standard library of Python 3.8. See doc.go."""
