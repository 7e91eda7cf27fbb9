package testbed

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// Build returns binary, unless it is empty. It then builds hone into dir, and returns that path.
func Build(ctx context.Context, binary, dir string) (string, error) {
	if binary != "" {
		return binary, nil
	}

	fmt.Fprintln(os.Stderr, "building hone")
	binary = filepath.Join(dir, "hone")
	build := exec.CommandContext(ctx, "go", "build", "-o", binary, "hone/cmd/hone")
	out, err := build.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("build hone: %w; run the benchmark in the repository, or pass --hone\n%s", err, out)
	}
	return binary, nil
}
