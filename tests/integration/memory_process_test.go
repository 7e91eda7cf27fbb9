package integration

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"hone/api"
	"hone/tests/await"
	"hone/tests/long"
)

// model is a generator that records when it is loaded, and uses the given amount of GPU memory.
const model = `echo "$1" >>"$2/loads"; echo "$1" >"$2/taken/$$"; exec sh ../../examples/programs/generator.sh`

// cardOf80000 is an nvidia-smi that knows of one card, and what models have taken of it.
const cardOf80000 = `#!/bin/sh
case "$*" in
*query-compute-apps*)
	for f in "$HONE_TEST_MODELS"/taken/*; do
		if [ -d "/proc/${f##*/}" ]; then echo "${f##*/}, $(cat "$f"), GPU-a"; fi
	done ;;
*query-gpu=index*) echo '0, GPU-a, NVIDIA A100, 80000, 550.54.15, 0' ;;
*query-gpu=uuid*) echo 'GPU-a, 50, 1000, 40, 200, 0, 0x0' ;;
esac
`

// Models share a card where they fit, stay loaded, and make room for one that does not: each is
// loaded once for a campaign, though units of two campaigns come by turns. What needs more than the
// card has is refused before it begins.
func TestModelsShareAGPU(t *testing.T) {
	long.Medium(t)

	t.Parallel()
	c := newCrew(t, patient(t))
	for name, text := range map[string]string{"models/taken/none": "", "model.sh": model, "bin/nvidia-smi": cardOf80000,
		"huge.sh": `while read -r line; do echo '{"type":"description","protocol":1,"version":"1","memory":200000}'; done`} {
		path := c.data(name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o700)); err != nil {
			t.Fatal(err)
		}
	}

	c.commands["worker"] = func() *exec.Cmd {
		args := []string{"work", "--server", c.server, "--name", "worker", "--gpus", "all", "--data", c.data("worker"), "--verbose", "--generator-cmd", "huge=sh '" + c.data("huge.sh") + "'"}
		for name, takes := range map[string]int{"small": 20_000, "middle": 30_000, "large": 70_000} {
			args = append(args, "--generator-cmd", fmt.Sprintf("%s=sh '%s' %d '%s'", name, c.data("model.sh"), takes, c.data("models")))
		}
		cmd := exec.Command(honeBinary(t), args...)
		cmd.Env = append(os.Environ(), "PATH="+c.data("bin")+":"+os.Getenv("PATH"), "HONE_TEST_MODELS="+c.data("models"))
		return cmd
	}

	campaign := func(generator string) string {
		return fmt.Sprintf("name: of-%s\nspace: parts\npolicy: eager\ngenerator: %[1]s\nsamples: 100\nunit_size: 10\n", generator)
	}
	done := func(generators ...string) {
		for _, g := range generators {
			c.await("the campaign of "+g, func() error {
				now, err := c.client.Campaign(c.ctx, "of-"+g)
				return await.That(err == nil && now.State == api.CampaignDone && now.Committed == 100, err, now)
			})
		}
	}

	loads := func() (n int) {
		text, _ := os.ReadFile(c.data("models/loads"))
		return strings.Count(string(text), "\n")
	}
	c.start("server")
	c.put([]byte(greySpace), []string{eagerPolicy}, nil)
	c.start("worker")
	c.await("the worker", func() error {
		s, err := c.client.Status(c.ctx)
		return await.That(err == nil && len(s.Workers) == 1, err, s)
	})
	_, err := c.client.CreateCampaign(c.ctx, []byte(campaign("huge")))
	if err == nil || !strings.Contains(err.Error(), `"huge" needs 200000 MiB of GPU memory, but no worker with this generator has more than 80000 MiB`) {
		t.Errorf("%v", err)
	}

	before := loads()
	c.put([]byte(greySpace), nil, []string{campaign("small"), campaign("middle")})
	done("small", "middle")
	if n := loads() - before; n > 2 {
		t.Errorf("two models that fit together were loaded %d times", n)
	}

	before = loads()
	c.put([]byte(greySpace), nil, []string{campaign("large")})
	done("large")
	if n := loads() - before; n != 1 {
		t.Errorf("a model that needs the whole card was loaded %d times", n)
	}
}
