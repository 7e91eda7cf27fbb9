package runner

import (
	"testing"

	"hone/runner/experiment"
)

func TestACostMentionsMoneyReuseAndTrainingOnlyIfThereWasAny(t *testing.T) {
	onlySamples := experiment.Cost{Seconds: 600, Generated: 1200, GeneratorSeconds: 90}
	everything := onlySamples
	everything.Money = 12.5
	everything.Currency = "EUR"
	everything.Reused = 300
	everything.Checked = 6
	everything.Trainings = 4
	everything.TrainingSeconds = 480

	const samples = "10.0 min in all; 1,200 samples generated in 90.0 s (summed over all slots)"
	for cost, want := range map[experiment.Cost]string{
		onlySamples: samples,
		everything: samples + " for 12.50 EUR, and 300 reused; 6 generated again as a check; " +
			"4 trainings in 8.0 min (summed)",
	} {
		if got := cost.String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
