package integration

import (
	"fmt"
	"slices"
	"syscall"

	"hone/api"
	"hone/examples/shapes"
	"hone/internal/lists"
	"hone/tests/await"
)

var fleetEvents = []walkEvent{
	{
		name: "a held worker that stops",
		happen: func(w *walk) {
			output[api.Worker](w, "worker", "hold", "w1", "--author", "ann", "--reason", "its fan is loud")
			w.kill("w1")
			w.awaitStatus("w1 to leave", func(s api.Status) bool { return len(s.Workers) == 0 })
		},
		shows: map[string][]string{
			"/fleet#absent": {"w1", "held", "its fan is loud", "!lost"},
			"/fleet/w1":     {"not connected", "Release", "!Drain"},
		},
	},
	{
		name:   "its release",
		happen: func(w *walk) { output[api.Worker](w, "worker", "release", "w1") },
		shows:  map[string][]string{"/fleet/w1": {"unknown", "!Release", "!Held"}},
	},
	{
		name: "a lost worker",
		happen: func(w *walk) {
			w.worker("w2", 1)
			w.start("w2")
			w.workers = append(w.workers, "w2")
			create := func(name string) {
				document := "{name: " + name + ", space: shapes, policy: flat, generator: shapes, samples: 5, rounds: 1}"
				w.put(shapes.SpaceDocument, nil, []string{document})
			}

			// A worker that has finished its work has asked for more. It gets a unit even while it is stopped.
			create("before")
			w.awaitDataset("before", 1)
			if err := w.up["w2"].cmd.Process.Signal(syscall.SIGSTOP); err != nil {
				w.t.Fatal(err)
			}
			create("after")
			w.awaitStatus("w2 to get a unit", func(s api.Status) bool { return len(s.Workers) == 1 && s.Workers[0].Busy > 0 })
			w.kill("w2")
			w.awaitStatus("the loss", func(s api.Status) bool { return len(s.Absent) == 1 })
		},
		shows: map[string][]string{
			"/#attention":    {"1 worker disconnected without shutting down, and did not return: w2"},
			"/#worker-total": {"1 lost"},
			"/fleet/w2":      {"not connected", "Lost at"},
		},
	},
	{
		name: "its return",
		happen: func(w *walk) {
			w.start("w2")
			w.awaitDataset("after", 1)
		},
		shows: map[string][]string{"/#attention": {"!w2"}, "/#worker-total": {"1 all healthy"}},
	},
	{
		name: "a lost node",
		happen: func(w *walk) {
			w.kill("n3")
			w.await("the leader to notice", func() error {
				list, err := w.client.Attention(w.ctx)
				return await.That(slices.ContainsFunc(list.Items, func(a api.Attention) bool { return a.Node != "" }), err, list)
			})
		},
		shows: map[string][]string{
			"/#attention":      {"Node n3 does not respond"},
			"/cluster#node-n3": {"unhealthy"},
		},
	},
}

var fleetAgreements = []walkAgreement{
	{"the workers' totals and hone status", func(w *walk) {
		status := output[api.Status](w, "status")
		lost := lists.Filter(status.Absent, func(a api.AbsentWorker) bool { return a.Lost != "" })
		for _, path := range []string{"/", "/fleet"} {
			w.shows(path+"#worker-total", fmt.Sprint("Workers ", len(status.Workers)))
			w.showsIf(len(lost) > 0, path+"#worker-total", fmt.Sprint(len(lost), " lost"))
		}
		for _, absent := range status.Absent {
			w.showsIf(absent.Lost != "", "/fleet#absent-"+absent.Name, "lost")
			w.showsIf(absent.Held != "", "/fleet#absent-"+absent.Name, "held")
		}
		for _, worker := range lost {
			w.shows("/attention", worker.Name)
		}
	}},
	{"the workers' pages and hone worker list", func(w *walk) {
		connected := output[[]api.Worker](w, "worker", "list")
		for _, name := range w.workers {
			isConnected := slices.ContainsFunc(connected, func(worker api.Worker) bool { return worker.Name == name })
			w.showsIf(isConnected, "/fleet#workers", name)
			w.showsIf(isConnected, "/fleet/"+name+"#head", "connected since")
			w.showsIf(!isConnected, "/fleet/"+name+"#head", "No worker of this name is connected")
		}
	}},
	{"the nodes and hone cluster status", func(w *walk) {
		for _, node := range output[api.Cluster](w, "cluster", "status").Members {
			w.showsIf(!node.Healthy, "/cluster#node-"+node.Name, "unhealthy")
			w.showsIf(!node.Healthy, "/attention", "Node "+node.Name+" does not respond")
		}
	}},
}

func (w *walk) awaitStatus(what string, holds func(api.Status) bool) {
	w.t.Helper()
	w.await(what, func() error {
		status := output[api.Status](w, "status")
		return await.That(holds(status), status)
	})
}
