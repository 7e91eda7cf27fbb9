package api

import (
	"context"
	"net/url"

	"hone/loop"
)

// ListQuery selects a page of a list. The zero value selects the whole list, in its default order.
type ListQuery struct {
	Search string `query:"q" maxLength:"200" doc:"Only entries that contain this text, in any case"`
	Sort   string `query:"sort" maxLength:"32" doc:"A sort key, which the route's description lists. A leading - reverses the order"`
	Offset int    `query:"offset" minimum:"0" maximum:"1000000000" doc:"The number of entries to skip"`
	Limit  int    `query:"limit" minimum:"0" maximum:"1000" doc:"The maximum number of entries. Default: all"`
}

// values returns the query parameters, with further ones given as names and values. Empty and zero values are left
// out, except that "0" is a valid search text.
func (q ListQuery) values(pairs ...string) url.Values {
	values := url.Values{}
	pairs = append(pairs, "q", q.Search, "sort", q.Sort, "offset", number(q.Offset), "limit", number(q.Limit))
	for i := 0; i < len(pairs); i += 2 {
		name := pairs[i]
		value := pairs[i+1]
		if value != "" && (value != "0" || name == "q") {
			values.Set(name, value)
		}
	}
	return values
}

// CampaignEnded selects the campaigns that are done, done_short or closed.
const CampaignEnded = "ended"

// CampaignProgress is the part of a [CampaignSummary] that dashboards need.
type CampaignProgress struct {
	Owner    string  `json:"owner,omitempty"`
	Rejected uint64  `json:"rejected" doc:"Attempts rejected by a gate"`
	Rate     float64 `json:"samples_per_second" doc:"Commits in the last minute, including evaluation samples. Only the leader knows it"`
	Cost     Cost    `json:"cost" doc:"What the workers have metered so far"`
	Money    float64 `json:"money,omitempty" doc:"The spending limit. Omitted if unlimited"`
	Waiting  string  `json:"waiting,omitempty" doc:"What the campaign is waiting for, if anything"`
	Canary   *Canary `json:"canary,omitempty" doc:"As in Campaign"`
}

// CampaignTotals sums over all campaigns, whatever the query selects.
type CampaignTotals struct {
	Running   int     `json:"running"`
	Paused    int     `json:"paused"`
	Ended     int     `json:"ended" doc:"Campaigns that are done, done_short or closed"`
	Committed uint64  `json:"committed"`
	Rejected  uint64  `json:"rejected"`
	Rate      float64 `json:"samples_per_second" doc:"Commits in the last minute"`
}

// CampaignPage returns a page of campaigns with their progress. state is running, paused, ended, or "" for all.
func (c *Client) CampaignPage(ctx context.Context, state string, q ListQuery) (CampaignList, error) {
	return get[CampaignList](ctx, c, "/v1/campaigns", q.values("state", state, "progress", "true"))
}

// CampaignProgress returns one campaign's current throughput and cost.
func (c *Client) CampaignProgress(ctx context.Context, name string) (CampaignProgress, error) {
	list, err := get[CampaignList](ctx, c, "/v1/campaigns", url.Values{"name": {name}, "progress": {"true"}})
	if err != nil {
		return CampaignProgress{}, err
	}
	if len(list.Campaigns) != 1 || list.Campaigns[0].Progress == nil {
		return CampaignProgress{}, loop.NotFound("campaign", "the server has no progress of campaign %q", name)
	}
	return *list.Campaigns[0].Progress, nil
}

// The subsets of the fleet that can be selected.
const (
	WorkersUnhealthy = "unhealthy"
	WorkersIdle      = "idle"
)

// FleetWorker is a worker with its recent activity.
type FleetWorker struct {
	Worker
	Connected string   `json:"connected,omitempty" format:"date-time" doc:"When it connected to the leader. Omitted if it is not connected"`
	Lost      string   `json:"lost,omitempty" format:"date-time" doc:"As in AbsentWorker"`
	Recent    float64  `json:"recent_samples_per_second" doc:"Commits in the last minute"`
	Loaded    []string `json:"loaded,omitempty" doc:"The generators that the scheduler has it keep in memory, most recently used first, as NAME@VERSION"`
}

// FleetTotals sums over all connected workers, whatever the query selects. A worker has a standing if it does not get
// its full share of work, for example because a user has held it. A unit is a batch of samples to generate.
type FleetTotals struct {
	Workers     int      `json:"workers"`
	Unhealthy   int      `json:"unhealthy" doc:"Workers that have a standing, or a GPU with a fault, ECC errors or thermal throttling"`
	Lost        int      `json:"lost,omitempty" doc:"Workers that were lost in the last hour. No other total includes them"`
	Idle        int      `json:"idle" doc:"Workers without a unit"`
	Slots       int      `json:"slots"`
	Busy        int      `json:"busy" doc:"The slots in use"`
	GPUs        int      `json:"gpus"`
	Utilisation *float64 `json:"gpu_utilisation,omitempty" doc:"The mean over the GPUs that report it, from 0 to 1"`
	Rate        float64  `json:"samples_per_second" doc:"Commits in the last minute"`

	Time loop.SlotTime `json:"slot_seconds,omitzero" required:"false" doc:"Where the time of the workers' slots has gone since each worker started"`
}

// Fleet is the response to GET /v1/fleet.
type Fleet struct {
	Workers []FleetWorker `json:"workers"`
	Total   int           `json:"total" doc:"The number of workers that match the query, on all pages"`
	Totals  FleetTotals   `json:"totals"`

	Absent []AbsentWorker `json:"absent_workers,omitempty" doc:"The workers that are not connected, and that were lost or are held, whatever the query selects"`
}

// GPUProblem describes what is wrong with a GPU, or returns "". Reaching the power limit is normal.
func GPUProblem(c *loop.Card) string {
	switch {
	case c.Fault != "":
		return c.Fault
	case c.Errors > 0:
		return "uncorrected ECC errors"
	case c.Slowed != "" && c.Slowed != loop.AtPowerLimit:
		return "throttled by " + c.Slowed
	}
	return ""
}

// Fleet returns a page of the connected workers, by default worst first. only is unhealthy, idle, or "" for all.
func (c *Client) Fleet(ctx context.Context, only string, q ListQuery) (Fleet, error) {
	return get[Fleet](ctx, c, "/v1/fleet", q.values("only", only))
}

// Worker returns a worker that is connected, held or lost.
func (c *Client) Worker(ctx context.Context, name string) (FleetWorker, error) {
	return get[FleetWorker](ctx, c, v1Path("workers", name), nil)
}

// Disk returns the disk usage, or loop.ErrNotFound until the files have been counted once.
func (c *Client) Disk(ctx context.Context) (Disk, error) { return get[Disk](ctx, c, "/v1/disk", nil) }

// DatasetPage returns a page of the latest versions of all datasets or, if name is set, of one dataset's versions.
func (c *Client) DatasetPage(ctx context.Context, name string, q ListQuery) (DatasetList, error) {
	path := "/v1/datasets"
	if name != "" {
		path += segments(name)
	}
	return get[DatasetList](ctx, c, path, q.values())
}
