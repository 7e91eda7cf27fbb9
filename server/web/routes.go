package web

import (
	"hone/api"
	"hone/internal/lists"
)

// views are the pages of the UI.
var views = []view{
	{pattern: "/{$}", template: "overview", section: "Overview", load: loadOverview},
	{pattern: "/attention", template: "attention", section: "Overview", load: loadAttention},
	{pattern: "/alerts/{id}", template: "alert", section: "Overview", load: loadAlert},
	{pattern: "/loops/{name}", template: "loop", section: "Overview", load: loadLoop},
	{pattern: "/experiments/{name}", template: "experiment", section: "Overview", load: loadExperiment},
	{pattern: "/fleet", template: "fleet", section: "Fleet", load: loadFleet},
	{pattern: "/fleet/{name}", template: "worker", section: "Fleet", load: loadWorker},
	{pattern: "/datasets", template: "datasets", section: "Datasets", load: loadDatasets},
	{pattern: "/datasets/{name}", template: "datasets", section: "Datasets", load: loadDatasets},
	{pattern: "/datasets/{name}/{version}", template: "dataset", section: "Datasets", load: loadDataset},
	{pattern: "/examples/{space}/{digest}", template: "example", section: "Datasets", load: loadExample},
	{pattern: "/models", template: "models", section: "Models", load: loadModels},
	{
		pattern:     "/models/{model}",
		template:    "model",
		section:     "Models",
		load:        loadModel,
		unversioned: &view{template: "history", section: "Models", load: loadHistory},
	},
	{pattern: "/assets", template: "assets", section: "Assets", load: loadAssets},
	{pattern: "/budgets", template: "budgets", section: "Budgets", load: loadBudgets},
	{pattern: "/cluster", template: "cluster", section: "Cluster", load: loadCluster, local: true},
	{pattern: "/campaigns/{name}", template: "campaign", section: "Overview", load: withCampaign(loadCampaign)},
	{pattern: "/campaigns/{name}/slice", template: "slice", section: "Overview", load: withCampaign(loadSlice)},
	{pattern: "/campaigns/{name}/samples", template: "samples", section: "Overview", load: withCampaign(loadSamples)},
	{
		pattern:  "/campaigns/{name}/samples/{sample}",
		template: "sample",
		section:  "Overview",
		load:     withCampaign(loadSample),
	},
	{
		pattern:  "/campaigns/{name}/decisions",
		template: "decisions",
		section:  "Overview",
		load:     withCampaign(loadDecisions),
	},
	{pattern: "/campaigns/{name}/review", template: "review", section: "Review", load: withCampaign(loadReview)},
	{pattern: "/review", template: "reviews", section: "Review", load: loadReviews},
	{pattern: "/labels/{space}/{request}", template: "labels", section: "Review", load: loadLabels},
	{pattern: "/sql", template: "sql", section: "SQL", load: loadSQL, static: true},
}

// Pages returns the patterns of the pages' paths.
func Pages() []string { return lists.Map(views, func(v view) string { return v.pattern }) }

// actions are the targets of its forms.
var actions = []action{
	{"/login", signIn},
	{"/logout", signOut},
	{"/alerts/{id}/status", setAlertStatus},
	{"/loops/{name}/promote", steerLoop(api.LoopPromote, "The promotion is recorded.")},
	{"/loops/{name}/rollback", steerLoop(api.LoopRollback, "The rollback is recorded, and production is held.")},
	{"/loops/{name}/hold", steerLoop(api.LoopHold, "Production is held.")},
	{"/loops/{name}/release", steerLoop(api.LoopRelease, "Production is released.")},
	{"/fleet/{name}/hold", steerWorker((*api.Client).HoldWorker, "held")},
	{"/fleet/{name}/drain", steerWorker((*api.Client).DrainWorker, "draining")},
	{"/fleet/{name}/release", steerWorker((*api.Client).ReleaseWorker, "released")},
	{"/datasets/{name}/{version}/retire", retireDataset},
	{"/assets/{digest}/withdraw", withdrawAsset},
	{"/cluster/transfer", transferLeadership},
	{"/campaigns/{name}/pause", pauseCampaign},
	{"/campaigns/{name}/resume", resumeCampaign},
	{"/campaigns/{name}/propose", proposeRound},
	{"/campaigns/{name}/rounds/{round}/approve", approveRound},
	{"/campaigns/{name}/rounds/{round}/reject", rejectRound},
	{"/campaigns/{name}/rounds/{round}/amend", amendRound},
	{"/campaigns/{name}/overrides/{verb}", changeOverride},
	{"/campaigns/{name}/policy", adoptPolicy},
	{"/campaigns/{name}/retarget", retargetSpace},
	{"/campaigns/{name}/space", adoptSpace},
	{"/campaigns/{name}/samples/{sample}/withdraw", withdrawSample},
	{"/campaigns/{name}/review", recordVerdict},
	{"/labels/{space}/{request}", recordLabel},
}

// sections are the entries of the navigation bar.
var sections = []link{
	{Text: "Overview", URL: "/"},
	{Text: "Fleet", URL: "/fleet"},
	{Text: "Review", URL: "/review"},
	{Text: "Datasets", URL: "/datasets"},
	{Text: "Models", URL: "/models"},
	{Text: "Assets", URL: "/assets"},
	{Text: "SQL", URL: "/sql"},
	{Text: "Budgets", URL: "/budgets"},
	{Text: "Cluster", URL: "/cluster"},
}

// sharedSections are those that the server of a project omits.
var sharedSections = []string{"Budgets", "Cluster"}
