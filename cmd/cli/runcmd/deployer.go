package runcmd

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"hone/api"
	"hone/gpuworker/program/child"
	"hone/internal/wait"
	"hone/runner/project"
)

// deployRemoteActions runs hone model deploy whenever the project's loop awaits that, until ctx ends. A server never runs a
// project's commands itself.
func deployRemoteActions(ctx context.Context, client *api.Client, stderr io.Writer) {
	const interval, afterRefusal = time.Second, 15 * time.Second
	isAwaited := func() bool {
		loops, _ := client.Loops(ctx) // the next round tries again
		return slices.ContainsFunc(loops, func(l api.LoopSummary) bool { return l.AwaitsDeployment })
	}

	for wait.Sleep(ctx, interval) {
		if !isAwaited() {
			continue
		}
		err := runDeploy(ctx, stderr)
		if err == nil {
			fmt.Fprintln(stderr, "the model in production is deployed")
			continue
		}

		// A failure that the history has recorded is awaited no longer, so the next action need not wait.
		fmt.Fprintf(stderr, "the chosen model is not deployed: %v\n", err)
		if isAwaited() {
			wait.Sleep(ctx, afterRefusal)
		}
	}
}

// runDeploy uses another process, which has its own working directory and its own handling of Ctrl-C.
func runDeploy(ctx context.Context, stderr io.Writer) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	deploy := child.Command(context.WithoutCancel(ctx), self, "model", "deploy")
	deploy.Args[0] = os.Args[0] // self has the name of a link's target
	deploy.Dir = project.InRoot(".")
	deploy.Env = os.Environ() // that command withholds the credentials from on_promotion
	deploy.Stderr = stderr
	return deploy.Run()
}
