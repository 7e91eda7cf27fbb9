package api

import (
	"context"
	"encoding/json"
	"fmt"

	"hone/internal/lists"
	"hone/loop"
)

// GateSetup is how a campaign configures a gate, which is a check that accepts or rejects each sample. Its references
// are the dataset versions that its parameters name.
type GateSetup struct {
	Gate       string                    `json:"gate" example:"artifacts"`
	ID         string                    `json:"id" example:"5d41402a" doc:"Identifies the parameters and references. Lineage lists the gate as NAME@VERSION+ID"`
	Parameters map[string]any            `json:"parameters"`
	References map[string]loop.Reference `json:"references,omitempty" doc:"Each parameter's pinned dataset version; 0 if the campaign follows it"`
}

// NewGateSetups lists setups by gate name.
func NewGateSetups(setups loop.GateSetups) (all []GateSetup) {
	for _, name := range lists.SortedKeys(setups) {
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
	for _, name := range lists.SortedKeys(s.References) {
		if r := s.References[name]; r.Version == 0 {
			text += fmt.Sprintf("; each round uses the recent versions of %s", r)
		} else {
			text += fmt.Sprintf("; %s is %s", r, r.Manifest)
		}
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

// Uncalibrated is a stratum with too few reference scores for a threshold. A calibrated gate sets its thresholds
// separately in each stratum: each combination of the levels of the factors that its parameter "by" names.
type Uncalibrated struct {
	Stratum    string   `json:"stratum" example:"class=7,light=low" doc:"Empty if the gate has one stratum"`
	Checks     []string `json:"checks" doc:"The checks without a threshold"`
	References int      `json:"references" doc:"The number of scores from reference samples and reviewed samples"`
	Needed     int      `json:"needed" doc:"The number that the false-rejection budget requires"`
}

// Gate is a gate that campaigns can use.
type Gate struct {
	Name       string               `json:"name" example:"format"`
	Members    []string             `json:"members,omitempty" doc:"The files that the gate requires in every sample; it rejects samples that lack one. image.* is an image of any format. Omitted if the gate declares none" example:"[\"image.png\",\"label.json\"]"`
	Parameters []loop.GateParameter `json:"parameters,omitempty" doc:"The parameters that a campaign may set"`

	Server   bool `json:"server" doc:"Whether the server itself has the gate"`
	Machines int  `json:"machines" doc:"The active gate machines that have it"`
	Slots    int  `json:"slots" doc:"Their slots"`
	Wanted   int  `json:"wanted_slots" doc:"The slots that the campaigns with this gate want"`
}

// GateList is the response to GET /v1/gates, sorted by name.
type GateList struct {
	Gates []Gate   `json:"gates"`
	Pool  GatePool `json:"pool" doc:"The gate machines"`
}

// GatePool is the state of the gate machines.
type GatePool struct {
	Machines []GateMachine `json:"machines" doc:"The connected machines, sorted by name"`
	Slots    int           `json:"slots" doc:"How many samples the active machines judge at a time. A machine with other gate versions than the server counts only while a campaign can use it"`
	Busy     int           `json:"busy" doc:"The slots in use"`
	Wanted   int           `json:"wanted_slots" doc:"The slots that would keep up with the workers and drain the queues. An autoscaler divides it by the slots of one machine"`
	Queued   int           `json:"queued" doc:"The samples that wait for gates or are being judged, on machines or on the server"`
	Checked  uint64        `json:"second_opinions" doc:"The samples that a second judge has checked since this server started"`
	Disputes uint64        `json:"disputes" doc:"How often a second judge has disagreed since this server started"`

	SampleSeconds float64 `json:"sample_seconds,omitempty" doc:"The measured time for which a sample occupies a core or slot, in the generating campaign with the slowest gates"`
}

// GateMachine is a connected machine that runs gates for the server (hone gate work). Each slot judges one sample at
// a time.
type GateMachine struct {
	Name     string            `json:"name" example:"cpu-7-gates"`
	Build    string            `json:"build,omitempty"`
	Since    string            `json:"since" format:"date-time" doc:"When it connected"`
	Slots    int               `json:"slots"`
	Busy     int               `json:"busy"`
	Gates    map[string]string `json:"gates" doc:"The version of each of its gates"`
	Judged   uint64            `json:"judged" doc:"The samples that it has judged since it connected"`
	Rejected uint64            `json:"rejected"`
	Standing string            `json:"standing,omitempty" enum:"held,draining,failing" doc:"held, draining: it gets no batches. failing: other machines are preferred. Omitted if it is healthy"`
	Why      string            `json:"why,omitempty" doc:"The reason for its standing, or the gates that it cannot serve because the server has another version"`
}

// GateList returns the gates that campaigns can use, and the gate machines.
func (c *Client) GateList(ctx context.Context) (GateList, error) {
	return get[GateList](ctx, c, "/v1/gates", nil)
}
