package gates

import (
	"bytes"
	"context"
	"crypto/sha256"
	_ "embed" // requirements.txt
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

//go:embed requirements.txt
var requirements []byte

// python runs the text of a Python script with arguments, and decodes the JSON value that it prints into result, unless
// result is nil.
func (o *options) python(ctx context.Context, script string, result any, args ...string) error {
	program, err := o.interpreter(ctx)
	if err != nil {
		return err
	}

	// A file, not -c: multiprocessing imports the main module again.
	file := filepath.Join(o.dir, "script.py")
	if err := os.WriteFile(file, []byte(script), 0o600); err != nil {
		return err
	}

	var out bytes.Buffer
	command := exec.CommandContext(ctx, program, append([]string{file}, args...)...)
	command.Stdout = &out
	command.Stderr = o.log
	if err := command.Run(); err != nil {
		return fmt.Errorf("run %s: %w", program, err)
	}
	if result == nil {
		return nil
	}
	if err := json.Unmarshal(out.Bytes(), result); err != nil {
		return fmt.Errorf("read the output of %s: %w", program, err)
	}
	return nil
}

// interpreter returns the program of --python, or that of a cached environment with the packages of requirements.txt.
func (o *options) interpreter(ctx context.Context) (string, error) {
	if program := o.flags.String("python"); program != "" {
		return program, nil
	}

	cache, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("%w: pass --python", err)
	}

	venv := filepath.Join(cache, "hone-ci", fmt.Sprintf("bench-gates-%.4x", sha256.Sum256(requirements)))
	program := filepath.Join(venv, "bin", "python")
	complete := filepath.Join(venv, "complete")
	if _, err := os.Stat(complete); err == nil {
		return program, nil
	}

	fmt.Fprintf(o.log, "installing the Python baselines into %s (once)\n", venv)
	list := filepath.Join(o.dir, "requirements.txt")
	if err := os.WriteFile(list, requirements, 0o600); err != nil {
		return "", err
	}

	for _, args := range [][]string{
		{"python3", "-m", "venv", "--clear", venv},
		{program, "-m", "pip", "install", "--quiet", "--disable-pip-version-check", "-r", list},
	} {
		command := exec.CommandContext(ctx, args[0], args[1:]...)
		command.Stdout = o.log
		command.Stderr = o.log
		if err := command.Run(); err != nil {
			return "", fmt.Errorf(
				"install the Python baselines: %w; install bench/gates/requirements.txt yourself and pass --python", err)
		}
	}
	return program, os.WriteFile(complete, nil, 0o600)
}
