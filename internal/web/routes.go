package web

import "hone/api"

// views are the pages of the UI.
var views = []view{
	{pattern: "/{$}", template: "overview", section: "Overview", load: loadOverview},
	{pattern: "/attention", template: "attention", section: "Overview", load: loadAttention},
	{pattern: "/fleet", template: "fleet", section: "Fleet", load: loadFleet},
	{pattern: "/fleet/{name}", template: "worker", section: "Fleet", load: loadWorker},
	{pattern: "/datasets", template: "datasets", section: "Datasets", load: loadDatasets},
	{pattern: "/datasets/{name}", template: "datasets", section: "Datasets", load: loadDatasets},
	{pattern: "/budgets", template: "budgets", section: "Budgets", load: loadBudgets},
	{pattern: "/cluster", template: "cluster", section: "Cluster", load: loadCluster, local: true},
}

// actions are the targets of its forms.
var actions = []action{
	{"/login", signIn},
	{"/logout", signOut},
	{"/fleet/{name}/hold", steerWorker((*api.Client).HoldWorker, "held")},
	{"/fleet/{name}/drain", steerWorker((*api.Client).DrainWorker, "draining")},
	{"/fleet/{name}/release", steerWorker((*api.Client).ReleaseWorker, "released")},
	{"/datasets/{name}/{version}/retire", retireDataset},
	{"/cluster/transfer", transferLeadership},
}

// sections are the entries of the navigation bar.
var sections = []link{
	{Text: "Overview", URL: "/"},
	{Text: "Fleet", URL: "/fleet"},
	{Text: "Review", URL: "/review"},
	{Text: "Datasets", URL: "/datasets"},
	{Text: "Budgets", URL: "/budgets"},
	{Text: "Cluster", URL: "/cluster"},
}
