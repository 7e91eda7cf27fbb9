package codesend

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"hone/api/code"
	"hone/internal/activity"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// maxUploads bounds the requests for one upload. The first only asks what is missing, and a colleague may change that.
const maxUploads = 5

// sendIfNeeded sends the files if a campaign is running and a worker would fetch them. Until then it offers them, so
// that an autoscaler starts such a worker.
func (s *Session) sendIfNeeded(ctx context.Context) error {
	if !s.maySend || s.hasSent {
		return nil
	}
	// The candidates of an identity include such workers only once the server has the files.
	if byName, err := s.Client.CodeWorkers(ctx, s.BaseCampaign.Space, s.BaseCampaign.Generator); err == nil {
		s.hasHosts = slices.ContainsFunc(byName.Groups, fetches)
	}
	if !s.candidates.IsNeeded {
		return nil
	}

	if !s.hasHosts {
		_, _ = s.post(ctx, &code.Upload{IsOffer: true}, nil) // the next poll repeats the offer
		return nil
	}

	err := s.send(ctx, true /* withFiles */)
	if err != nil && ctx.Err() == nil && s.isServedWithoutFiles() {
		s.PrintWarning(fmt.Sprintf("The run continues without the workers that fetch code: %v", err))
		s.maySend = false
		return nil
	}
	return err
}

func (s *Session) isServedWithoutFiles() bool { return !s.IsFleetOnly || s.countIn(code.Ready) > 0 }

// send stores the manifest, and perhaps the files that the server lacks.
func (s *Session) send(ctx context.Context, withFiles bool) error {
	defer activity.Begin("Sending the generator")()

	if withFiles {
		s.warnOfNeededFiles()
	}
	upload := code.Upload{Manifest: *s.Manifest, WithFiles: withFiles}
	upload.Manifest.Files = slices.Clone(s.Manifest.Files)

	var attached []code.InputFile
	for range maxUploads {
		result, err := s.post(ctx, &upload, attached)
		if err != nil {
			return fmt.Errorf("send the generator's files: %w", err)
		}
		if len(result.Missing) == 0 {
			s.hasSent = withFiles
			return nil
		}

		attached, err = s.attach(ctx, &upload, result.Missing)
		if err != nil {
			return err
		}
		s.Notef("Sending %s.", code.Summarise(attached))
		if withheld := s.selection.Withheld(); withheld != "" {
			s.showOnce("Not sending " + withheld + "; hone run --check says why.")
		}
	}
	return errors.New("other runs keep changing the space's files; run again")
}

// attach adds the missing contents to an upload, and returns their files. The manifest may be older than the files, or
// than the rules for what stays. An incidental file that is no longer available is left out.
func (s *Session) attach(ctx context.Context, upload *code.Upload, missing []loop.Digest) ([]code.InputFile, error) {
	isMissing := lists.Set(missing)
	folder := code.NewWatch(s.selection.Manifest, ".")
	available := map[loop.Digest]code.InputFile{}
	for _, f := range s.selection.Manifest.Sent() {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if isMissing[f.Digest] && folder.Has(f) {
			available[f.Digest] = f
		}
	}

	isAvailable := func(d loop.Digest) bool { return available[d].Path != "" }
	for i := range upload.Manifest.Files {
		f := &upload.Manifest.Files[i]
		switch {
		case f.IsUnsent, !isMissing[f.Digest], isAvailable(f.Digest):
		case f.IsIncidental:
			f.IsUnsent = true
			s.Notef("Not sending %s, which has changed, and which the generator does not name.", humanize.Printable(f.Path))
		default:
			return nil, loop.Conflict("", "%s has changed since the experiment began, so it cannot be sent: "+
				"undo the edit, or run again with --fresh", humanize.Printable(f.Path))
		}
	}
	upload.Attached = lists.Filter(missing, isAvailable)
	return lists.Map(upload.Attached, func(d loop.Digest) code.InputFile { return available[d] }), nil
}

func (s *Session) post(ctx context.Context, upload *code.Upload, attached []code.InputFile) (code.UploadResult, error) {
	header, err := json.Marshal(upload)
	if err != nil {
		return code.UploadResult{}, err
	}
	return s.Client.SendCode(ctx, s.BaseCampaign.Space, s.Identity, func() (io.ReadCloser, error) {
		body, writer := io.Pipe()
		go func() { writer.CloseWithError(writeUpload(writer, header, attached)) }()
		return body, nil
	})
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
