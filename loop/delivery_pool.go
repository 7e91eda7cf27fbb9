package loop

import (
	"hone/internal/invalid"
	"hone/loop/sample"
)

// Pool is a group of machines with the same price and preemption rate, such as spot instances of one type.
type Pool struct {
	Name string `json:"name"`
	// Price is the hourly cost of the worker with all its slots, in the campaigns' currency; 0 if it is not billed by
	// the hour.
	Price float64 `json:"price_per_hour,omitempty" doc:"The hourly cost of the worker, with all its slots"`
	// Preemptions is the hazard rate per machine hour: 0.05 is one preemption in twenty hours.
	Preemptions float64 `json:"preemptions_per_hour,omitempty" doc:"Preemptions per machine hour: 0.05 is one in twenty hours"`
}

// maxPreemptions corresponds to a mean machine lifetime of one minute.
const maxPreemptions = 60

// Validate rejects an invalid name, price or preemption rate. The zero value is valid, and means no pool.
func (p *Pool) Validate() error {
	switch {
	case *p == Pool{}:
		return nil
	case !sample.ValidName(p.Name):
		return invalid.NotAName("pool", p.Name).WithRemedy(invalid.NameRule)
	case !(p.Price >= 0 && p.Price <= maxPrice):
		return invalid.Errorf("price", "%v is not a valid hourly price", p.Price).WithRemedy("0 to %g", maxPrice)
	case !(p.Preemptions >= 0 && p.Preemptions <= maxPreemptions):
		return invalid.Errorf("preemptions", "%v is not a valid number of preemptions per hour", p.Preemptions).
			WithRemedy("0 to %d, for example 0.05 for once in twenty hours", maxPreemptions)
	}
	return nil
}
