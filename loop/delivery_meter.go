package loop

import "hone/internal/invalid"

// Meter is what one worker process has spent on one campaign since it started, including the units that failed. Its
// numbers only grow, and a reading is their value at some moment. The coordinator counts only the highest reading. So a
// reading may be sent any number of times, to any leader, and a later reading makes up for a lost one (C14).
type Meter struct {
	// Process is the [Worker.Process] that did the work. A later process may deliver its units.
	Process  string `json:"process"`
	Campaign string `json:"campaign"`
	// Millis is generator time in milliseconds, and Loading the part of it that generators spent loading.
	Millis  int64 `json:"millis"`
	Loading int64 `json:"loading,omitempty"`
	Usage   Usage `json:"usage,omitempty"`
}

// Validate rejects a reading that is out of bounds.
func (m *Meter) Validate() error {
	validProcess := m.Process != "" && len(m.Process) <= 64
	validTimes := 0 <= m.Loading && m.Loading <= m.Millis && m.Millis <= 1<<48
	if !validProcess || !validTimes {
		return invalid.Errorf("meter",
			"%d milliseconds, %d of them for loading, of the process %.70q are out of bounds",
			m.Millis, m.Loading, m.Process)
	}
	return m.Usage.Validate()
}
