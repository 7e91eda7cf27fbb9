package web

import (
	"context"
	"errors"
	"net/url"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/report/describe"
)

// rowGPUs is how many GPUs a row of the list shows.
const rowGPUs = 8

// A GPU's temperature is highlighted from these values, in °C. Data centre GPUs begin to throttle at 85 to 90.
const (
	warmCelsius = 83
	hotCelsius  = 90
)

// fleetView is the page of all workers and gate machines.
type fleetView struct {
	Totals  api.FleetTotals
	Time    []timeSegment
	Subsets []link
	Workers []workerRow
	Pager   pager
	// Absent is the beginning of the list of workers that are not connected, and AllAbsent its length.
	Absent    []absentRow
	AllAbsent int
	// Machines is the beginning of the list of gate machines, and Pool has the totals.
	Machines []machineRow
	Pool     api.GatePool
}

type workerRow struct {
	api.FleetWorker
	URL    string
	Status badge
	// Note explains the status.
	Note string
	GPUs []gpuTile
	// MoreGPUs counts those that the list omits.
	MoreGPUs    int
	Actions     []form
	GateMachine bool
	// Spent divides the time of its slots. IsUnknown means that the leader has no record of the name.
	Spent     []timeSegment
	IsUnknown bool
}

// timeSegment is a part of the bar that shows where the time of slots goes. Start is the sum of the earlier shares.
type timeSegment struct {
	describe.TimeShare
	Start float64
	Class string
}

// timeClasses are the colours of the states of [describe.SlotTime]. Waiting for work is grey.
var timeClasses = []string{"series0", "series1", "rejected", "series3", "series2"}

func timeSegments(t *loop.SlotTime) (segments []timeSegment) {
	start := 0.0
	for i, share := range describe.SlotTime(t) {
		segments = append(segments, timeSegment{TimeShare: share, Start: start, Class: timeClasses[i]})
		start += share.Share
	}
	return segments
}

// gpuTile is a GPU's last reading. Values that it does not report are nil.
type gpuTile struct {
	loop.Card
	Utilisation, MemoryShare *float64
	Problem                  string
	// HeatTone is the tone of its temperature.
	HeatTone string
}

type absentRow struct {
	api.AbsentWorker
	URL string
}

type machineRow struct {
	api.GateMachine
	Status  badge
	Actions []form
}

func loadFleet(r *request) (page, error) {
	fleet, err := r.API.Fleet(r.Context(), r.query("only"), r.listQuery("health"))
	if err != nil {
		return page{}, err
	}

	gates, err := r.API.GateList(r.Context())
	if err != nil {
		return page{}, err
	}

	totals := fleet.Totals
	v := fleetView{Totals: totals, Time: timeSegments(&totals.Time), Pager: r.pager(pageSize, fleet.Total), Pool: gates.Pool}
	v.Subsets = r.segments("only",
		link{Text: "All", Count: totals.Workers},
		link{Text: "Unhealthy", URL: api.WorkersUnhealthy, Count: totals.Unhealthy},
		link{Text: "Idle", URL: api.WorkersIdle, Count: totals.Idle})

	for _, w := range fleet.Workers {
		row := newWorkerRow(w)
		if len(row.GPUs) > rowGPUs {
			row.MoreGPUs = len(row.GPUs) - rowGPUs
			row.GPUs = row.GPUs[:rowGPUs]
		}
		v.Workers = append(v.Workers, row)
	}

	v.AllAbsent = len(fleet.Absent)
	for _, w := range lists.Head(fleet.Absent, pageSize) {
		v.Absent = append(v.Absent, absentRow{w, workerURL(w.Name)})
	}

	for _, m := range worstMachines(gates.Pool.Machines) {
		row := machineRow{GateMachine: m, Status: standingBadge(m.Standing)}
		if m.Standing == "held" || m.Standing == "draining" {
			row.Actions = r.workerActions(m.Name, "release")
		} else {
			row.Actions = r.workerActions(m.Name, "hold")
		}
		v.Machines = append(v.Machines, row)
	}
	return page{Title: "Fleet", JSON: "/v1/fleet?limit=100", Command: command("worker", "list"), Data: v}, nil
}

// worstMachines returns the first few gate machines, beginning with those that are not healthy.
func worstMachines(all []api.GateMachine) []api.GateMachine {
	const maxMachines = 8
	unhealthy := lists.Filter(all, func(m api.GateMachine) bool { return m.Standing != "" })
	others := lists.Filter(all, func(m api.GateMachine) bool { return m.Standing == "" })
	return lists.Head(append(unhealthy, others...), maxMachines)
}

func loadWorker(r *request) (page, error) {
	name := r.PathValue("name")
	w, err := r.API.Worker(r.Context(), name)
	if err != nil && !errors.Is(err, loop.ErrNotFound) { // the leader knows nothing of a worker that has stopped
		return page{}, err
	}
	w.Name = name
	row := newWorkerRow(w)

	// A name that is not that of a connected worker may be that of a gate machine, which can be held too.
	if w.Connected == "" {
		row.Status = badge{Text: "not connected"}
		row.IsUnknown = err != nil
		if row.IsUnknown {
			row.Status.Text = "unknown"
		}
		gates, _ := r.API.GateList(r.Context()) // on an error, keep the worker's page
		m, ok := lists.First(gates.Pool.Machines, func(m api.GateMachine) bool { return m.Name == name })
		if ok {
			w.Standing = m.Standing
			w.Why = m.Why
			row = workerRow{FleetWorker: w, Status: standingBadge(m.Standing), GateMachine: true}
		}
	}

	// Offer the actions that would change its status. Standing is "" for a healthy worker.
	var verbs []string
	if w.Connected != "" && w.Standing != "draining" {
		verbs = append(verbs, "drain")
	}
	canBeHeld := w.Standing != "held" || w.Until != "" // a user's hold replaces an automatic one, and does not expire
	if canBeHeld && (w.Connected != "" || row.GateMachine) {
		verbs = append(verbs, "hold")
	}
	if w.Standing != "" || w.Lost != "" {
		verbs = append(verbs, "release")
	}

	row.Actions = r.workerActions(w.Name, verbs...)
	if w.Standing == "" && w.Lost != "" && len(row.Actions) > 0 {
		dismiss := &row.Actions[0]
		dismiss.Label = "Dismiss"
		dismiss.Title = "Dismiss the loss of " + name
		dismiss.Text = "It no longer counts as lost."
	}
	return page{
		Title:   w.Name,
		JSON:    "/v1/workers/" + url.PathEscape(w.Name),
		Command: command("worker", "show", w.Name),
		Data:    row,
	}, nil
}

func workerURL(name string) string { return "/fleet/" + url.PathEscape(name) }

// newWorkerRow prepares a worker for display. Its status is its standing or, if that is healthy, a GPU's problem or its
// idleness.
func newWorkerRow(w api.FleetWorker) workerRow {
	row := workerRow{FleetWorker: w, URL: workerURL(w.Name), Status: standingBadge(w.Standing), Note: w.Why}
	row.Spent = timeSegments(&w.Time)
	for _, c := range w.Cards {
		tile := gpuTile{Card: c, Problem: api.GPUProblem(&c)}
		if c.Busy >= 0 { // a value that the GPU does not report is -1
			tile.Utilisation = new(float64(c.Busy) / 100)
		}
		if c.Used >= 0 && c.Memory > 0 {
			tile.MemoryShare = new(float64(c.Used) / float64(c.Memory))
		}

		if c.Celsius >= hotCelsius {
			tile.HeatTone = "bad"
		} else if c.Celsius >= warmCelsius {
			tile.HeatTone = "warn"
		}

		if tile.Problem != "" && row.Status == healthy {
			row.Status = badge{"GPU problem", "bad"}
			row.Note = tile.Problem
		}
		row.GPUs = append(row.GPUs, tile)
	}

	if row.Status == healthy && w.Busy == 0 {
		row.Status = badge{Text: "idle"}
		row.Note = w.Idle
	}
	return row
}

var healthy = badge{"healthy", "quiet"}

// standingBadge returns the badge of a standing, which is the API's word for the health of a worker or gate machine. It
// is "" for a healthy one. A held one gets no work, and a draining one finishes its work in order to be stopped.
func standingBadge(standing string) badge {
	switch standing {
	case "":
		return healthy
	case "held", "failing":
		return badge{standing, "bad"}
	case "draining":
		return badge{standing, "info"}
	}
	return badge{standing, "warn"}
}

// workerVerbs are the actions on a worker or gate machine.
var workerVerbs = map[string]struct{ tone, text string }{
	"hold":    {"", "It finishes its current work and gets no more until it is released, even after a restart."},
	"drain":   {"", "It finishes its current work and can then be stopped. A restart ends the drain."},
	"release": {"primary", "It gets work again, and Hone discards its evidence against it."},
}

// workerActions returns the forms for some verbs, or none if the visitor may not use them.
func (r *request) workerActions(name string, verbs ...string) (forms []form) {
	if !r.can(api.RoleOperator) {
		return nil
	}

	for _, verb := range verbs {
		label := capitalise(verb)
		forms = append(forms, form{
			ID:      verb + "-" + name,
			Label:   label,
			Title:   label + " " + name,
			Text:    workerVerbs[verb].text,
			Tone:    workerVerbs[verb].tone,
			URL:     workerURL(name) + "/" + verb,
			Command: command("worker", verb, name),
			Reason:  true,
		})
	}
	return forms
}

// steerWorker returns the action that calls a client method. outcome describes the worker afterwards.
func steerWorker(
	steer func(*api.Client, context.Context, string, api.Steer) (api.Worker, error), outcome string,
) func(*request) (result, error) {
	return func(r *request) (result, error) {
		w, err := steer(r.API, r.Context(), r.PathValue("name"), r.steer())
		return result{Message: w.Name + " is " + outcome + ".", Next: "/fleet"}, err
	}
}
