package worker

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"

	"github.com/urfave/cli/v3"

	"hone/api/spec/usage"
	"hone/cmd/cli/flags"
	"hone/gpuworker/gpu"
	"hone/gpuworker/wire"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
)

func gpuFlags() []cli.Flag {
	return []cli.Flag{
		flags.String("gpus",
			"run each process on its own GPU: `WHICH` is all, or comma-separated indices or UUIDs; determines --slots and --type"),
		flags.Int("per-gpu", 1, "with --gpus, run `N` processes on each GPU"),
		flags.Int("gpus-per-process", 1, "with --gpus, give each process `N` GPUs, as for torchrun"),
	}
}

// hardware describes the slots and GPUs of a worker. Its exported methods tell package program on which GPU each
// generator process runs, and how much memory the GPUs have (memory.go).
type hardware struct {
	kind  string       // the worker's --type
	slots int          // the number of units that are generated at a time
	cards []gpu.Device // the GPUs in use, group by group
	// Placement has the GPUs of each process, which are perProcess.
	gpu.Placement
	perProcess int
	// faulty are the chosen GPUs that were unusable at the start. They have no slot, and are only
	// reported.
	faulty []gpu.Device

	mu sync.Mutex
	// externalUse is the memory that processes outside the worker use on each GPU, in MiB.
	externalUse map[string]int64
}

// hardwareOf builds the hardware description from the flags, using the GPUs that --gpus selects.
func hardwareOf(ctx context.Context, cmd *cli.Command) (*hardware, error) {
	h := &hardware{kind: cmd.String("type"), slots: cmd.Int("slots"), perProcess: cmd.Int("gpus-per-process")}
	if !cmd.IsSet("gpus") {
		for _, flag := range []string{"per-gpu", "gpus-per-process"} {
			if cmd.IsSet(flag) {
				return h, usage.Errorf("--%s is for --gpus, as in --gpus all --%[1]s %d", flag, cmd.Int(flag))
			}
		}
		return h, nil
	}

	perGPU := cmd.Int("per-gpu")
	if cmd.IsSet("slots") || perGPU < 1 {
		return h, usage.Errorf(
			"--gpus makes a slot for each GPU, or --per-gpu N of them (1 or more): leave --slots out")
	}
	if h.perProcess < 1 || h.perProcess > wire.MaxGPUsPerSlot {
		return h, usage.Errorf("--gpus-per-process is from 1 to %d", wire.MaxGPUsPerSlot)
	}
	if err := h.selectGPUs(ctx, cmd.String("gpus"), cmd.ErrWriter); err != nil {
		return h, err
	}
	if err := h.groupGPUs(cmd.ErrWriter); err != nil {
		return h, err
	}

	h.slots = perGPU * len(h.Placement)
	if !cmd.IsSet("type") {
		h.kind = typeOf(h.cards)
	}
	fmt.Fprintf(cmd.ErrWriter, "GPUs: %d x %s; slots: %d\n", len(h.cards), h.kind, h.slots)
	if h.perProcess > 1 && !cmd.IsSet("type") { // rates are learned per type
		h.kind = humanize.Clip(fmt.Sprintf("%d x %s", h.perProcess, h.kind), maxTypeLength)
	}
	return h, nil
}

// groupGPUs divides the GPUs among the processes, and leaves out those that complete no group.
func (h *hardware) groupGPUs(warnings io.Writer) error {
	groups, left := gpu.Groups(h.cards, h.perProcess)
	if len(groups) == 0 {
		return invalid.Errorf("--gpus-per-process", "a process needs %d whole GPUs of one model, and the worker has %d x %s",
			h.perProcess, len(h.cards), typeOf(h.cards)).WithRemedy("lower the number, or give the worker more GPUs")
	}
	for _, card := range left {
		fmt.Fprintf(warnings, "warning: GPU %d (%s) is left out: it completes no group of %d\n", card.Index, card.Name, h.perProcess)
	}

	h.Placement = groups
	h.cards = slices.Concat(groups...)
	return nil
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

const maxTypeLength = 64

// typeOf derives a worker type from the GPU model names, truncated to the length limit.
func typeOf(cards []gpu.Device) string {
	var names []string
	for _, card := range cards {
		names = lists.AppendUnique(names, strings.TrimPrefix(card.Name, string(card.Vendor)+" "))
	}
	return humanize.Clip(strings.Join(names, " + "), maxTypeLength)
}

// maxMemory returns the memory of the largest GPU in MiB, or 0 if there is none.
func (h *hardware) maxMemory() (mib int64) {
	for _, c := range h.cards {
		mib = max(mib, c.Memory)
	}
	return mib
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
