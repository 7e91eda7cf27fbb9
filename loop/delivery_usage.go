package loop

import (
	"maps"
	"regexp"
	"strings"

	"hone/internal/invalid"
	"hone/internal/lists"
)

// Usage counts what generators and gates have consumed of an outside service, such as input_tokens or calls, by name.
// In a campaign, a gate's names have the prefix "GATE.".
type Usage map[string]uint64

// Bounds of a [Usage].
const (
	MaxUsageNames  = 64
	MaxUsageAmount = 1 << 50
)

// usageName allows for a gate's name, a dot and a name.
var usageName = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_.-]{0,126}$`)

// Validate rejects invalid names, and too many names or too large amounts.
func (u Usage) Validate() error {
	if len(u) > MaxUsageNames {
		return invalid.TooMany("usage", len(u), "names", MaxUsageNames)
	}

	for _, name := range lists.SortedKeys(u) {
		if err := checkUsageName("usage", name); err != nil {
			return err
		}
		if u[name] > MaxUsageAmount {
			return invalid.Errorf("usage."+name, "%d is too large", u[name]).
				WithRemedy("at most %d", uint64(MaxUsageAmount))
		}
	}
	return nil
}

func checkUsageName(field, name string) error {
	if !usageName.MatchString(name) {
		return invalid.Errorf(field, "%.40q is not a name", name).
			WithRemedy("a letter, then letters, digits, '_', '.' or '-', as in input_tokens")
	}
	return nil
}

// Plus returns the sum of two usages, and changes neither. The sum stays within the bounds: amounts saturate, and new
// names beyond [MaxUsageNames] are dropped.
func (u Usage) Plus(other Usage) Usage {
	if len(other) == 0 {
		return u
	}

	sum := make(Usage, len(u)+len(other))
	maps.Copy(sum, u)
	for _, name := range lists.SortedKeys(other) {
		_, known := sum[name]
		if other[name] > 0 && (known || len(sum) < MaxUsageNames) {
			sum[name] = min(sum[name]+min(other[name], MaxUsageAmount), MaxUsageAmount)
		}
	}
	return sum
}

// UsagePrices are the prices of a million units of [Usage], by name.
type UsagePrices map[string]float64

// maxUsagePrice allows a price of 1,000 for a single call.
const maxUsagePrice = 1e9

func (p UsagePrices) validate() error {
	if len(p) == 0 || len(p) > MaxUsageNames {
		return invalid.Errorf("price.per_million", "%d prices", len(p)).
			WithRemedy("1 to %d, for example {input_tokens: 0.15}", MaxUsageNames)
	}

	for _, name := range lists.SortedKeys(p) {
		if err := checkUsageName("price.per_million", name); err != nil {
			return err
		}
		if !(p[name] >= 0 && p[name] <= maxUsagePrice) {
			return invalid.Errorf("price.per_million."+name, "%v is not a price", p[name]).
				WithRemedy("0 to %g", maxUsagePrice)
		}
	}
	return nil
}

// OfAmount returns the cost of an amount of usage; ok is false if its name has no price. A gate's "GATE.name" without a
// price of its own has that of "name".
func (p *Price) OfAmount(name string, amount uint64) (money float64, ok bool) {
	if p.PerMillion == nil {
		return 0, false
	}
	perMillion, ok := (*p.PerMillion)[name]
	if !ok {
		withoutGate := name[strings.LastIndexByte(name, '.')+1:]
		perMillion, ok = (*p.PerMillion)[withoutGate]
	}
	return perMillion * float64(amount) / 1e6, ok
}

// OfUsage returns the cost of the priced part of a usage.
func (p *Price) OfUsage(u Usage) (money float64) {
	for _, name := range lists.SortedKeys(u) {
		cost, _ := p.OfAmount(name, u[name])
		money += cost
	}
	return money
}

// Including returns the price with usage folded into the hourly rate, given what usage has cost during millis of
// generator time. Estimates use it to convert between time and money.
func (p *Price) Including(usageMoney, millis float64) Price {
	effective := *p
	effective.GPUHour += usageMoney / max(1, millis) * millisPerHour
	return effective
}
