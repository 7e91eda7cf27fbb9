package child

import (
	"context"
	"path/filepath"
)

// Folder is where a generator runs. The zero value is the working directory.
type Folder struct {
	// Dir is absolute.
	Dir string
	// Environment has further variables, as NAME=VALUE.
	Environment []string
}

type folderKey struct{}

// WithFolder returns a context with which program.OpenGenerator runs a generator in another folder.
func WithFolder(ctx context.Context, f Folder) context.Context {
	return context.WithValue(ctx, folderKey{}, f)
}

// FolderOf returns the argument of [WithFolder], or the zero value.
func FolderOf(ctx context.Context) Folder {
	f, _ := ctx.Value(folderKey{}).(Folder)
	return f
}

// Locate returns the path by which this process finds a file that the generator names.
func (f Folder) Locate(name string) string {
	if f.Dir == "" || filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(f.Dir, name)
}
