package importer

import (
	"archive/tar"
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strconv"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
)

// batchBytes is the size at which a batch is uploaded. A larger asset has a batch of its own.
const batchBytes = 64 << 20

// batch holds the candidates of one upload.
type batch struct {
	candidates []*candidate
	bytes      int64
}

func (b *batch) fits(c *candidate) bool {
	return len(b.candidates) < api.MaxAssetBatch && b.bytes+c.asset.Bytes <= batchBytes
}

func (b *batch) add(c *candidate) {
	b.candidates = append(b.candidates, c)
	b.bytes += c.asset.Bytes
}

// upload writes the batch to a temporary file, so that the client can retry the request, and posts it.
func (b *batch) upload(ctx context.Context, client *api.Client, visibility string) (none api.AssetsImported, _ error) {
	file, err := os.CreateTemp("", "hone-assets-")
	if err != nil {
		return none, err
	}
	defer file.Close()

	if err := os.Remove(file.Name()); err != nil { // so that not even a kill leaves it behind
		return none, err
	}

	buffered := bufio.NewWriterSize(file, 1<<16)
	if err := b.write(buffered); err != nil {
		return none, err
	}
	if err := buffered.Flush(); err != nil {
		return none, err
	}
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return none, err
	}

	return client.ImportAssetsAs(ctx, file, visibility)
}

// write writes the body of an upload: a tar archive with the JSON list of the assets, followed by each asset's content
// and thumbnail, which are named by the asset's index in that list.
func (b *batch) write(w io.Writer) error {
	out := tar.NewWriter(w)
	writeEntry := func(name string, content []byte) error {
		err := out.WriteHeader(&tar.Header{Name: name, Size: int64(len(content))})
		if err == nil {
			_, err = out.Write(content)
		}
		return err
	}

	list, err := json.Marshal(lists.Map(b.candidates, func(c *candidate) *loop.Asset { return &c.asset }))
	if err == nil {
		err = writeEntry(api.AssetBatchList, list)
	}
	if err != nil {
		return err
	}

	for i, c := range b.candidates {
		if err := out.WriteHeader(&tar.Header{Name: strconv.Itoa(i), Size: c.asset.Bytes}); err != nil {
			return err
		}
		// The header has the size from the first reading. If it has changed since, the write or the flush fails.
		err := c.writeContent(out)
		if err == nil {
			err = out.Flush()
		}
		if err != nil {
			return fmt.Errorf("read asset %q again, which may have changed meanwhile: %w", c.asset.Name, err)
		}

		if c.thumbnail != nil {
			if err := writeEntry(strconv.Itoa(i)+api.ThumbnailSuffix, c.thumbnail); err != nil {
				return err
			}
		}
	}
	return out.Close()
}
