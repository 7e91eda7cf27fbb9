package api

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
)

// FailureMarker begins the last line of a streamed result that has failed after its first rows. A [Problem] follows on
// that line, and then the server aborts the connection. A trailer would need a regular end of the response, with which
// most clients take the result for complete.
const FailureMarker = "\n#hone: the result is incomplete: "

// maxFailureLine is the most bytes that the line of FailureMarker has.
const maxFailureLine = 16 << 10

// FailureLine returns the line with which a streamed result reports a problem.
func FailureLine(p *Problem) []byte {
	const maxDetail = maxFailureLine / 8 // JSON may write a byte as six
	document, _ := json.Marshal(NewProblem(p.Status, p.Detail[:min(len(p.Detail), maxDetail)]))
	return fmt.Appendf(nil, "%s%s\n", FailureMarker, document)
}

// streamedRows reads a streamed result. It holds back the last bytes until it knows whether they report a failure.
type streamedRows struct {
	io.Closer
	body *bufio.Reader
	// rest has the last rows, once the body has ended. err follows them.
	rest []byte
	err  error
}

func newStreamedRows(body io.ReadCloser) *streamedRows {
	return &streamedRows{Closer: body, body: bufio.NewReaderSize(body, 16*maxFailureLine)}
}

func (r *streamedRows) Read(p []byte) (int, error) {
	if r.err == nil {
		tail, err := r.body.Peek(maxFailureLine + 1)
		if err == nil {
			return r.body.Read(p[:min(len(p), r.body.Buffered()-maxFailureLine)])
		}
		r.rest, r.err = splitFailure(tail, err)
	}

	if len(r.rest) == 0 {
		return 0, r.err
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

// splitFailure takes the last bytes of a body and the error that has ended it. It returns the rows among them, and the
// cause of the end.
func splitFailure(tail []byte, end error) (rows []byte, _ error) {
	if errors.Is(end, io.EOF) {
		return tail, io.EOF
	}

	problem := new(Problem)
	rows, document, _ := bytes.CutLast(tail, []byte(FailureMarker))
	switch {
	case json.Unmarshal(document, problem) == nil:
		return rows, problem
	case errors.Is(end, io.ErrUnexpectedEOF):
		return rows, errConnectionLost
	}
	return rows, end
}

var errConnectionLost = errors.New(
	"the connection was closed: the server has stopped, a proxy has timed out, or no rows were read for a minute")
