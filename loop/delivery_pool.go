package loop

import "hone/loop/internal/invalid"

// Pool are machines that cost the same and are taken away equally often, such as the spot
// machines of one kind.
type Pool struct {
	Name string `json:"name"`
	// Price is what an hour of the worker costs, with all its slots, in the currency of
	// campaigns; 0 where nothing is paid by the hour.
	Price float64 `json:"price_per_hour,omitempty" doc:"What an hour of the worker costs, with all its slots"`
	// Preemptions is the hazard: 0.05 is one in twenty hours of a machine.
	Preemptions float64 `json:"preemptions_per_hour,omitempty" doc:"How often a machine is taken away, per hour: 0.05 is once in twenty"`
}

// maxPreemptions is a machine that lasts a minute.
const maxPreemptions = 60

// Validate refuses a pool that nobody could reckon with. Its zero value is no pool, and valid.
func (p *Pool) Validate() error {
	switch {
	case *p == Pool{}:
		return nil
	case !ValidName(p.Name):
		return invalid.Errorf("pool", "%q is not a name", p.Name).WithRemedy("a letter, then up to 62 letters, digits, '_', '.' or '-'")
	case !(p.Price >= 0 && p.Price <= maxPrice):
		return invalid.Errorf("price", "%v is not what an hour costs", p.Price).WithRemedy("0 to %g", maxPrice)
	case !(p.Preemptions >= 0 && p.Preemptions <= maxPreemptions):
		return invalid.Errorf("preemptions", "a machine is not taken away %v times an hour", p.Preemptions).WithRemedy("0 to %d, for example 0.05 for once in twenty hours", maxPreemptions)
	}
	return nil
}
