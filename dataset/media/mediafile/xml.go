package mediafile

import (
	"bytes"
	"encoding/xml"
	"errors"
	"io"
)

// CheckXML rejects only a document that ends early. The error continues the name of the file.
func CheckXML(content []byte) error {
	decoder := xml.NewDecoder(bytes.NewReader(bytes.TrimRight(content, "\x00")))
	decoder.CharsetReader = func(_ string, input io.Reader) (io.Reader, error) { return input, nil }
	var err error
	for err == nil {
		_, err = decoder.Token()
	}
	if syntax, ok := errors.AsType[*xml.SyntaxError](err); ok && syntax.Msg == "unexpected EOF" {
		return errors.New("is truncated")
	}
	return nil
}
