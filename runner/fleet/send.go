package fleet

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"

	"hone/api/code"
	"hone/internal/lists"
	"hone/loop"
)

// maxUploads bounds the requests of one run. The first only asks what is missing, and a colleague may change that.
const maxUploads = 4

// send stores the manifest, with the files that the server lacks.
func (s *Session) send(ctx context.Context) error {
	upload := code.Upload{Manifest: *s.Manifest, WithFiles: s.withFiles}
	byDigest := map[loop.Digest]code.InputFile{}
	for _, f := range s.Manifest.Sent() {
		byDigest[f.Digest] = f
	}

	for range maxUploads {
		attached := lists.Map(upload.Attached, func(d loop.Digest) code.InputFile { return byDigest[d] })
		if len(attached) > 0 {
			s.Notef("Sending %s.", code.Summarise(attached))
		}
		header, err := json.Marshal(upload)
		if err != nil {
			return err
		}

		result, err := s.Client.SendCode(ctx, s.BaseCampaign.Space, s.Identity, func() (io.ReadCloser, error) {
			body, writer := io.Pipe()
			go func() { writer.CloseWithError(writeUpload(writer, header, attached)) }()
			return body, nil
		})
		if err != nil || len(result.Missing) == 0 {
			return err
		}
		upload.Attached = result.Missing
	}
	return errors.New("other runs keep changing the space's files; run again")
}

func writeUpload(to io.Writer, header []byte, files []code.InputFile) error {
	if _, err := to.Write(header); err != nil {
		return err
	}
	for _, f := range files {
		file, err := os.Open(f.Path)
		if err != nil {
			return err
		}
		_, err = io.Copy(to, io.LimitReader(file, f.Bytes)) // the server notices a change by the digest
		if err := errors.Join(err, file.Close()); err != nil {
			return err
		}
	}
	return nil
}
