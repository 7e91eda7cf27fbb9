package web

import (
	"errors"
	"net/url"
	"time"

	"hone/api"
	"hone/loop"
)

type clusterView struct {
	api.Cluster
	Nodes   []nodeRow
	Healthy int
	// Disk is nil until the files have been counted.
	Disk *api.Disk
}

type nodeRow struct {
	api.Member
	Status badge
	// Contact is the time since it last heard from the leader, and Lag the log entries that it lacks.
	Contact  time.Duration
	Lag      uint64
	Transfer *form
}

func loadCluster(r *request) (page, error) {
	cluster, err := r.API.Cluster(r.Context())
	if err != nil {
		return page{}, err
	}

	v := clusterView{Cluster: cluster}
	disk, err := r.API.Disk(r.Context())
	if err == nil {
		v.Disk = &disk
	} else if !errors.Is(err, loop.ErrNotFound) {
		return page{}, err
	}

	// Lag is measured against the node with the longest log.
	var newestIndex uint64
	for _, m := range cluster.Members {
		newestIndex = max(newestIndex, m.LastIndex)
	}

	for _, m := range cluster.Members {
		row := nodeRow{
			Member:  m,
			Status:  healthy,
			Lag:     newestIndex - m.LastIndex,
			Contact: time.Duration(max(m.ContactMillis, m.SilentMillis)) * time.Millisecond,
		}

		switch {
		case r.API.Stale: // only the leader checks health
			row.Status = badge{Text: "unknown"}
		case !m.Healthy:
			row.Status = badge{"unhealthy", "bad"}
		default:
			v.Healthy++
		}

		if m.Healthy && m.Role == "voter" && !r.API.Stale && r.can(api.RoleOperator) {
			row.Transfer = &form{
				ID:      "transfer-" + m.Name,
				Label:   "Make leader",
				Title:   "Transfer leadership to " + m.Name,
				Text:    "Workers reconnect and keep their units. No acknowledged write is lost.",
				URL:     "/cluster/transfer?to=" + url.QueryEscape(m.Name),
				Command: command("cluster", "transfer", m.Name),
			}
		}
		v.Nodes = append(v.Nodes, row)
	}

	return page{Title: "Cluster", JSON: "/v1/cluster", Command: command("cluster", "status"), Data: v}, nil
}

func transferLeadership(r *request) (result, error) {
	// The response comes from the former leader, which may not have heard from its successor yet.
	_, err := r.API.Transfer(r.Context(), r.query("to"))
	return result{Message: "Node " + r.query("to") + " is now the leader.", Next: "/cluster"}, err
}
