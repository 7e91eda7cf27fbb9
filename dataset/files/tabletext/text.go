package tabletext

import (
	"io"

	"github.com/andybalholm/crlf"

	"hone/internal/usertext"
)

// NewText returns the text of a user's file with "\n" as its only line ending, which [Lines] expects.
func NewText(file io.Reader) io.Reader { return crlf.NewReader(usertext.NewReader(file)) }
