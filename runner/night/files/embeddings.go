package files

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"hone/gpuworker/program/pythonpackage"
	"hone/internal/filetree"
	"hone/runner/project"
)

// Embeddings is a folder that keeps a pretrained encoder's embeddings. Each is a file of little-endian float32 values, whose
// name is the SHA-256 of its image.
type Embeddings struct {
	Dir string
	// Encoder is a model's name on Hugging Face, or its folder.
	Encoder string
}

// folderName identifies the encoder. A folder's files may be replaced, so their stamps count too.
func (e Embeddings) folderName() string {
	if !filetree.IsDir(e.Encoder) {
		return url.QueryEscape(e.Encoder)
	}
	stamps := map[string]string{}
	for path := range filetree.Walk(e.Encoder) {
		stamps[path] = fmt.Sprint(filetree.StampAt(path))
	}
	return project.DigestOfValues(stamps)
}

// Update makes the folder hold exactly the embeddings of some images, and returns them. images has their paths by their
// SHA-256. It runs the encoder only if one is missing. An unreadable image has an empty embedding.
func (e Embeddings) Update(ctx context.Context, images map[string]string, log io.Writer) (map[string][]float32, error) {
	own := e.folderName()
	dir := filepath.Join(e.Dir, own)
	err := os.MkdirAll(dir, 0o755)
	for _, folder := range filetree.Entries(e.Dir) {
		isWanted := func(name string) bool { return images[name] != "" }
		err = errors.Join(err, filetree.Prune(filepath.Join(e.Dir, folder.Name()), isWanted))
	}
	if err != nil {
		return nil, err
	}

	missing := maps.Clone(images)
	for _, entry := range filetree.Entries(dir) {
		delete(missing, entry.Name())
	}
	if len(missing) > 0 {
		if err := e.embed(ctx, missing, dir, log); err != nil {
			return nil, err
		}
	}

	// Another encoder's embeddings go only now, so that a misspelt name costs nothing.
	if err := filetree.Prune(e.Dir, func(name string) bool { return name == own }); err != nil {
		return nil, err
	}
	return readEmbeddings(dir, images)
}

func (e Embeddings) embed(ctx context.Context, images map[string]string, dir string, log io.Writer) error {
	input, err := json.Marshal(images)
	if err != nil {
		return err
	}
	python, err := pythonpackage.Open(ctx, "the teacher")
	if err != nil {
		return err
	}
	defer python.Close()

	fmt.Fprintf(log, "Embedding %d images with %s.\n", len(images), e.Encoder)
	var messages bytes.Buffer
	program := python.Command(ctx, "" /* servers */, "hone.tag._embedding", e.Encoder, dir)
	program.Stdin = bytes.NewReader(input)
	program.Stderr = io.MultiWriter(log, &messages)
	if err := program.Run(); err != nil {
		lines := strings.Split(strings.TrimSpace(messages.String()), "\n")
		return fmt.Errorf("%s (%s: %w)", lines[len(lines)-1], python.Interpreter, err)
	}
	return nil
}

func readEmbeddings(dir string, images map[string]string) (map[string][]float32, error) {
	const valueSize = 4

	vectors := map[string][]float32{}
	sizes := map[int]bool{}
	for name := range images {
		content, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return nil, err
		}
		if len(content) == 0 {
			continue
		}
		vectors[name] = make([]float32, len(content)/valueSize)
		_, _ = binary.Decode(content, binary.LittleEndian, vectors[name]) // it has enough bytes
		sizes[len(vectors[name])] = true
	}

	if len(sizes) > 1 {
		return nil, errors.Join(errors.New("the stored embeddings had different sizes, and are deleted"), os.RemoveAll(dir))
	}
	return vectors, nil
}
