package describe

import (
	"strings"

	"hone/loop"
)

// TimeShare is the fraction of their time that slots have spent in a state, such as "waiting for work".
type TimeShare struct {
	State string
	Share float64
}

// SlotTime returns the share of each state, always in the same order, or nil if no time has been reported.
func SlotTime(t *loop.SlotTime) (shares []TimeShare) {
	var total float64
	for _, seconds := range t.All {
		total += seconds
	}
	if total == 0 {
		return nil
	}

	for state, seconds := range t.All {
		shares = append(shares, TimeShare{State: strings.ReplaceAll(state, "_", " "), Share: seconds / total})
	}
	return shares
}
