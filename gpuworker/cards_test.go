package gpuworker

import (
	"context"
	"slices"
	"testing"

	"hone/loop"
	"hone/tests/await"
)

// cardDesk records GPU health reports.
type cardDesk struct {
	*desk
	heard chan []loop.Card
}

func (d *cardDesk) Cards(_ string, cards []loop.Card) {
	select {
	case d.heard <- cards:
	default:
	}
}

func TestGPUHealthIsReported(t *testing.T) {
	cards := []loop.Card{{ID: "GPU-a", Name: "NVIDIA L4", Memory: 23034, Busy: 97, Used: 20111, Celsius: 71, Watts: 70, Slowed: "heat", Errors: 2}}
	have := func(o *AgentOptions) { o.Cards = func(context.Context) []loop.Card { return cards } }
	listens := &cardDesk{newDesk(), make(chan []loop.Card, 1)}
	s := serve(t, listens.desk, "127.0.0.1:0", func(o *HubOptions) { o.Dispatcher = listens })
	w := work(t, s.url(), have)
	if got := await.Receive(t, listens.heard); !slices.Equal(got, cards) {
		t.Errorf("%+v", got)
	}
	if err := w.stop(); err != nil {
		t.Error(err)
	}
}

// A driver's program that never answers holds up neither units nor the end.
func TestGPUsThatNeverRespond(t *testing.T) {
	d := newDesk(units(3, 5)...)
	s := serve(t, d, "127.0.0.1:0", nil)
	w := work(t, s.url(), func(o *AgentOptions) {
		o.Cards = func(ctx context.Context) []loop.Card { <-ctx.Done(); return nil }
	})
	d.wait(t, "all committed", func() bool { return len(d.committed) == 15 })
	if err := w.stop(); err != nil {
		t.Error(err)
	}
}
