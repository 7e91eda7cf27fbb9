package worker

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync"

	"github.com/urfave/cli/v2"

	"hone/cli/flags"
	"hone/gpuworker/gpu"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/spec/usage"
)

func gpuFlags() []cli.Flag {
	return []cli.Flag{
		flags.String("gpus",
			"run each process on its own GPU: `WHICH` is all, or comma-separated indices or UUIDs; determines --slots and --type"),
		flags.Int("per-gpu", 1, "with --gpus, run `N` processes on each GPU"),
	}
}

// hardware describes the slots and GPUs of a worker. Its exported methods tell package program on which GPU each
// generator process runs, and how much memory the GPUs have (memory.go).
type hardware struct {
	kind  string       // the worker's --type
	slots int          // the number of units that are generated at a time
	cards []gpu.Device // the usable GPUs
	// faulty are the chosen GPUs that were unusable at the start. They have no slot, and are only
	// reported.
	faulty []gpu.Device

	mu sync.Mutex
	// externalUse is the memory that processes outside the worker use on each GPU, in MiB.
	externalUse map[string]int64
}

// hardwareOf builds the hardware description from the flags, using the GPUs that --gpus selects.
func hardwareOf(c *cli.Context) (*hardware, error) {
	h := &hardware{kind: c.String("type"), slots: c.Int("slots")}
	if !c.IsSet("gpus") {
		if c.IsSet("per-gpu") {
			return h, usage.Errorf("--per-gpu is for --gpus, as in --gpus all --per-gpu %d", c.Int("per-gpu"))
		}
		return h, nil
	}

	perGPU := c.Int("per-gpu")
	if c.IsSet("slots") || perGPU < 1 {
		return h, usage.Errorf(
			"--gpus makes a slot for each GPU, or --per-gpu N of them (1 or more): leave --slots out")
	}
	if err := h.selectGPUs(c.Context, c.String("gpus"), c.App.ErrWriter); err != nil {
		return h, err
	}

	h.slots = perGPU * len(h.cards)
	if !c.IsSet("type") {
		h.kind = typeOf(h.cards)
	}
	fmt.Fprintf(c.App.ErrWriter, "GPUs: %d x %s; slots: %d\n", len(h.cards), h.kind, h.slots)
	return h, nil
}

// selectGPUs finds the GPUs that --gpus names. It fails only if none of them works; other problems are
// written to warnings.
func (h *hardware) selectGPUs(ctx context.Context, selection string, warnings io.Writer) error {
	found, findErr := gpu.Find(ctx)
	if len(found) == 0 && findErr != nil {
		return fmt.Errorf("--gpus: found no GPU: %w", findErr)
	}
	if findErr != nil {
		fmt.Fprintf(warnings, "warning: %v\n", findErr)
	}

	chosen, err := gpu.Choose(found, selection)
	if err != nil {
		return err
	}

	for _, card := range chosen {
		if card.Fault != "" {
			h.faulty = append(h.faulty, card)
			fmt.Fprintf(warnings, "warning: GPU %d (%s) is left out: %s\n", card.Index, card.Name, card.Fault)
			continue
		}

		h.cards = append(h.cards, card)
		if card.Memory <= 0 {
			fmt.Fprintf(warnings,
				"warning: GPU %d (%s) does not report its memory, so generators are not checked against it\n",
				card.Index, card.Name)
		}
	}

	if len(h.cards) == 0 {
		return invalid.Errorf("--gpus", "none of the chosen GPUs is usable: %s", h.faulty[0].Fault).
			WithRemedy("repair or reset them, or choose others")
	}
	return nil
}

// typeOf derives a worker type from the GPU model names, truncated to the length limit.
func typeOf(cards []gpu.Device) string {
	const maxLength = 64
	var names []string
	for _, card := range cards {
		names = lists.AppendUnique(names, strings.TrimPrefix(card.Name, string(card.Vendor)+" "))
	}
	return humanize.Clip(strings.Join(names, " + "), maxLength)
}

// maxMemory returns the memory of the largest GPU in MiB, or 0 if there is none.
func (h *hardware) maxMemory() (mib int64) {
	for _, c := range h.cards {
		mib = max(mib, c.Memory)
	}
	return mib
}

// Environment assigns a process its GPU, round-robin.
func (h *hardware) Environment(process int) []string {
	if len(h.cards) == 0 {
		return nil
	}
	return h.cards[process%len(h.cards)].Environment()
}

// Gone returns why a process's GPU is no longer usable, or nil.
func (h *hardware) Gone(process int) error {
	if len(h.cards) == 0 {
		return nil
	}
	return gpu.CheckUsable(context.Background(), &h.cards[process%len(h.cards)])
}

// telemetryReader returns a function that reads GPU telemetry, or nil if there are no GPUs.
func (h *hardware) telemetryReader() func(context.Context) []loop.Card {
	if len(h.cards) == 0 {
		return nil
	}

	return func(ctx context.Context) []loop.Card {
		readings, _, err := h.poll(ctx)
		cards := make([]loop.Card, len(h.cards))
		h.mu.Lock()
		defer h.mu.Unlock()

		for i, c := range h.cards {
			card := unmeasured(c)
			card.Memory = c.Memory
			card.Others = h.externalUse[c.ID]

			for _, r := range readings {
				if r.ID == c.ID {
					card.Busy = r.Utilisation
					card.Used = r.Used
					card.Celsius = r.Celsius
					card.Watts = r.Watts
					card.Slowed = r.Throttled
					card.Errors = r.Errors
					card.Fault = r.Fault
				}
			}

			// If the GPU has no readings at all (they are still -1), show the error in the place of the reason for
			// throttling.
			if err != nil && card.Celsius < 0 && card.Busy < 0 && card.Fault == "" {
				card.Slowed = err.Error()
			}
			cards[i] = card
		}

		for _, c := range h.faulty { // reported without memory, so that the leader plans nothing for the GPU
			cards = append(cards, unmeasured(c))
		}
		return cards
	}
}

// unmeasured describes a GPU of which no figure is known. -1 stands for a value that the GPU has not reported.
func unmeasured(c gpu.Device) loop.Card {
	return loop.Card{
		ID:      c.ID,
		Name:    c.Name,
		Fault:   c.Fault,
		Memory:  -1,
		Busy:    -1,
		Used:    -1,
		Celsius: -1,
		Watts:   -1,
		Errors:  -1,
	}
}
