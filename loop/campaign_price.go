package loop

import (
	"math"
	"regexp"
	"strconv"

	"hone/internal/invalid"
	"hone/loop/decide"
	"hone/loop/evidence"
	"hone/loop/sample"
	"hone/loop/statistics"
)

// Price is the user-supplied cost of generation. Hours of generator time are counted per slot, so if several
// slots share a GPU, GPUHour is the price of one slot.
type Price struct {
	GPUHour float64 `json:"gpu_hour" positive:"what an hour of a generator's work costs" schema:"maximum: 1e6" doc:"The cost of running a generator in one slot for an hour. If several slots share a GPU, give the price of one slot. If a slot has several GPUs, give the price of one GPU."`
	// Currency is the unit shown with amounts. It may be empty.
	Currency string `json:"currency,omitempty" after:"per_million" schema:"pattern: '^[A-Za-z$€£¥]{1,8}$'" doc:"A currency code or symbol, for example EUR."`
	// PerMillion prices the usage that generators and gates report; nil if none is priced. It is a pointer so that
	// Price stays comparable.
	PerMillion *UsagePrices `json:"per_million,omitempty" schema:"minProperties: 1, maxProperties: 64, additionalProperties: {type: number, minimum: 0, maximum: 1e9}" doc:"The cost of a million units of the usage that generators and gates report, by name, for example {input_tokens: 0.15, output_tokens: 0.60}. GATE.NAME gives a gate a price of its own."`
}

// Bounds of prices and amounts.
const (
	maxPrice = 1e6
	// MaxMoney bounds amounts.
	MaxMoney = 1e12
)

// currencyPattern matches a code such as EUR, or a currency symbol.
var currencyPattern = regexp.MustCompile(`^[A-Za-z$€£¥]{1,8}$`)

func (p *Price) validate() error {
	switch {
	case !(p.GPUHour >= 0 && p.GPUHour <= maxPrice):
		return invalid.Errorf("price.gpu_hour", "%v is not a price", p.GPUHour).
			WithRemedy("above 0, at most %g", maxPrice)
	case p.Currency != "" && !currencyPattern.MatchString(p.Currency):
		return invalid.Errorf("price.currency", "%q is not a currency", p.Currency).
			WithRemedy("up to 8 letters, for example EUR")
	case p.PerMillion != nil:
		return p.PerMillion.validate()
	}
	return nil
}

// Known reports whether a price is set.
func (p *Price) Known() bool { return p.GPUHour > 0 || p.PerMillion != nil }

// Of returns the cost of millis milliseconds of generator time.
func (p *Price) Of(millis float64) float64 { return millis / millisPerHour * p.GPUHour }

// Amount formats an amount of money: "12.50 EUR", "0.0042". An amount below 1 gets two significant digits, in at most
// nine decimals.
func (p *Price) Amount(money float64) string {
	digits := 2
	if size := math.Abs(money); size > 0 && size < 1 {
		digits = min(9, 1-int(math.Floor(math.Log10(size))))
	}
	text := strconv.FormatFloat(money, 'f', digits, 64)
	if p.Currency != "" {
		text += " " + p.Currency
	}
	return text
}

// Spend sets Millis and Money to the generator time in made, and its cost. It does not price usage (PerMillion): the
// leader afterwards raises both to the campaign's meters, in SetSpending.
func (p *Progress) Spend(c *Campaign, made []evidence.Made) {
	p.Millis = decide.Spent(made)
	p.Money = c.Price.Of(p.Millis)
}

// PilotSamples is the planned number of training samples per round in a campaign limited only by money, until
// the cost of a sample is known.
const PilotSamples = 1000

// validateMoney rejects a spending limit that is invalid or cannot be enforced.
func (c *Campaign) validateMoney() error {
	switch {
	case !(c.Money >= 0 && c.Money <= MaxMoney):
		return invalid.Errorf("money", "%v is not an amount", c.Money).WithRemedy("above 0, at most %g", MaxMoney)
	case c.Money == 0 && c.ByMoney:
		return invalid.Errorf("samples", "the campaign has no sample limit and no money limit").
			WithRemedy("set samples, money, or both")
	case c.Money == 0:
		return nil
	case !c.Price.Known():
		return invalid.Errorf("money", "a limit of %v is set, but the campaign has no price", c.Money).
			WithRemedy("set price, for example {gpu_hour: 2.50, currency: EUR}")
	case c.Samples == 0:
		return invalid.Errorf("money", "money limits training samples, but the campaign requests none").
			WithRemedy("leave it out")
	case !c.hasSeveralRounds():
		return invalid.Errorf("money",
			"money cannot limit a single round: the cost of a sample is known only after the first round").
			WithRemedy("use several rounds, or omit money")
	}

	return nil
}

// Afford replans the campaign within its spending limit. It returns the affordable total of training samples
// and rounds, assuming that the rounds up to progress.Round are complete and that the cost per sample stays the
// same. reason explains the change, and is empty if there is none.
//
// wanted is the user's request, and c.Samples and c.Rounds are the current plan, which may shrink after an expensive
// round and grow back after cheap ones. The result is never below the samples already decided. It never exceeds
// wanted, unless only money limits the samples (ByMoney).
func (c *Campaign) Afford(progress *Progress, wanted Extent) (samples uint64, rounds int, reason string) {
	// With ByMoney, wanted.Samples is no limit. It only sets minPerRound, which then follows a plan that has grown.
	if c.ByMoney {
		wanted.Samples = max(wanted.Samples, c.Samples)
	}

	// requested is the number of wanted training samples that no round has been given yet.
	decided := progress.Decided
	roundsLeft := wanted.Rounds - progress.Round
	requested := float64(wanted.Samples - min(wanted.Samples, decided))
	if !c.ByMoney {
		roundsLeft = int(min(float64(roundsLeft), requested)) // each round needs a sample
	}

	// Keep the plan if there is no spending limit, no round is left, or the cost of a sample is not yet known.
	sampleCost := statistics.Ratio(progress.Money, float64(progress.Samples+progress.Evaluation))
	if c.Money == 0 || roundsLeft < 1 || !(sampleCost > 0) {
		return c.Samples, c.Rounds, ""
	}

	// A round is worthwhile with as many training samples as evaluation samples, unless the user requested fewer.
	minPerRound := max(1, min(float64(c.Evaluation.Samples()), requested/float64(roundsLeft)))
	affordable := max(0, (c.Money-progress.Money)/sampleCost)
	trainingSamples, roundsLeft := c.divideAmongRounds(affordable, roundsLeft, minPerRound)
	spent := c.Price.Amount(progress.Money) + " of " + c.Price.Amount(c.Money) + " are spent"
	if roundsLeft == 0 {
		return decided, progress.Round, "money: " + spent +
			", and the rest does not pay for another round, at " + c.Price.Amount(sampleCost) + " a sample"
	}

	if !c.ByMoney {
		trainingSamples = min(trainingSamples, requested)
	}
	roomBelowMaxQuota := sample.MaxQuota - 1 - min(decided, sample.MaxQuota-1)
	samples = decided + uint64(min(trainingSamples, float64(roomBelowMaxQuota)))
	rounds = progress.Round + roundsLeft

	// Costs vary from round to round. A change of less than 1% of the remaining samples is ignored, except for the
	// last round.
	change := math.Abs(float64(samples) - float64(c.Samples))
	isNegligible := roundsLeft > 1 && change <= .01*float64(samples-decided)
	if rounds == c.Rounds && (change == 0 || isNegligible) {
		return c.Samples, c.Rounds, ""
	}

	return samples, rounds, "money: " + spent + ", and a sample costs " + c.Price.Amount(sampleCost) +
		": the rest pays for " +
		strconv.FormatUint(samples-decided, 10) + " training samples more, with what is made to evaluate them"
}

// divideAmongRounds divides the affordable samples among as many rounds as possible, up to maxRounds. Each round needs
// its evaluation samples and minPerRound training samples; a single round needs only one training sample. It returns
// the training samples of all these rounds, or zeros if no round is affordable.
//
// For example, take 700 affordable samples, 100 evaluation samples per round, and a minPerRound of 100. Four rounds
// would leave 300 training samples, which is too few. Three rounds leave 400, so the result is 400 and 3.
func (c *Campaign) divideAmongRounds(affordable float64, maxRounds int, minPerRound float64) (float64, int) {
	for rounds := maxRounds; rounds > 0; rounds-- {
		trainingSamples := math.Floor(affordable - float64(rounds)*float64(c.Evaluation.Samples()))
		roundsAreTooSmall := rounds > 1 && trainingSamples < float64(rounds)*minPerRound
		if trainingSamples < 1 || roundsAreTooSmall {
			continue
		}
		return trainingSamples, rounds
	}
	return 0, 0
}

// Extent is the size of a campaign: its total training samples and its number of rounds.
type Extent struct {
	Samples uint64
	Rounds  int
}

// Pays returns how many more training samples the remaining money buys, after the committed samples and the
// outstanding evaluation samples. ok is false if there is no spending limit or the cost of a sample is
// unknown.
func (c *Campaign) Pays(progress *Progress) (samples uint64, ok bool) {
	if c.Money == 0 || progress.Samples+progress.Evaluation == 0 || !(progress.Money > 0) {
		return 0, false
	}
	evaluation := max(0, float64(c.Rounds)*float64(c.Evaluation.Samples())-float64(progress.Evaluation))
	// The remaining money, divided by the cost per sample so far, less the outstanding evaluation samples.
	affordable := (c.Money-progress.Money)/progress.Money*float64(progress.Samples+progress.Evaluation) - evaluation
	return uint64(min(max(0, affordable), float64(sample.MaxQuota))), true
}
