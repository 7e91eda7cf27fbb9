package api

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"hone/loop"
)

// GateSetup is the parameters and references of a gate.
type GateSetup struct {
	Gate       string                    `json:"gate" example:"artifacts"`
	ID         string                    `json:"id" example:"5d41402a" doc:"Identifies the parameters and references. Lineage lists the gate as NAME@VERSION+ID"`
	Parameters map[string]any            `json:"parameters"`
	References map[string]loop.Reference `json:"references,omitempty" doc:"The pinned dataset version of each parameter that names one"`
}

// NewGateSetups lists setups by gate name.
func NewGateSetups(setups loop.GateSetups) (all []GateSetup) {
	for _, name := range slices.Sorted(maps.Keys(setups)) {
		s := GateSetup{Gate: name, ID: setups[name].ID(), References: setups[name].References}
		_ = json.Unmarshal(setups[name].Parameters, &s.Parameters) // validated when the campaign was created
		all = append(all, s)
	}
	return all
}

// String formats the setup on one line.
func (s GateSetup) String() string {
	parameters, _ := loop.CanonicalParameters(s.Parameters) // they were decoded from JSON
	text := fmt.Sprintf("%s+%s %s", s.Gate, s.ID, parameters)
	for _, name := range slices.Sorted(maps.Keys(s.References)) {
		text += fmt.Sprintf("; %s is %s", s.References[name], s.References[name].Manifest)
	}
	return text
}

// GateStatus is the state of a campaign's gate that loads references or is calibrated.
type GateStatus struct {
	Gate    string `json:"gate" example:"artifacts"`
	State   string `json:"state" enum:"unloaded,loading,failed,ready" doc:"unloaded: the campaign is not generating, and the node has not loaded the gate"`
	Problem string `json:"problem,omitempty" doc:"Why loading failed. It is retried"`
	// The other fields are set only for a calibrated gate that is ready.
	Strata       int64          `json:"strata,omitempty" doc:"The number of combinations of the levels of the factors in by"`
	Calibrated   int64          `json:"calibrated,omitempty" doc:"The number of strata in which every check has a threshold"`
	Uncalibrated []Uncalibrated `json:"uncalibrated,omitempty" doc:"The first 20 other strata. Their samples are accepted and marked for review"`
}

// The states of a [GateStatus].
const (
	GateUnloaded = "unloaded"
	GateLoading  = "loading"
	GateFailed   = "failed"
	GateReady    = "ready"
)

// Uncalibrated is a stratum with too few references for a threshold.
type Uncalibrated struct {
	Stratum    string   `json:"stratum" example:"class=7,light=low" doc:"Empty if the gate has one stratum"`
	Checks     []string `json:"checks" doc:"The checks without a threshold"`
	References int      `json:"references" doc:"The number of scores from reference samples and reviewed samples"`
	Needed     int      `json:"needed" doc:"The number that the false-rejection budget requires"`
}
