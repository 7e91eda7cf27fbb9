package web

// views are the pages of the UI.
var views = []view{
	{pattern: "/{$}", template: "cluster", section: "Cluster", load: loadCluster, local: true},
	{pattern: "/cluster", template: "cluster", section: "Cluster", load: loadCluster, local: true},
}

// actions are the targets of its forms.
var actions = []action{
	{"/login", signIn},
	{"/logout", signOut},
	{"/cluster/transfer", transferLeadership},
}

// sections are the entries of the navigation bar.
var sections = []link{
	{Text: "Overview", URL: "/"},
	{Text: "Fleet", URL: "/fleet"},
	{Text: "Review", URL: "/review"},
	{Text: "Datasets", URL: "/datasets"},
	{Text: "Cluster", URL: "/cluster"},
}
