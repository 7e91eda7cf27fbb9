package alerts

import (
	"hone/api"
	"hone/internal/humanize"
	"hone/server/history"
)

// historyCommand returns the command that shows a finding's series and slice.
func (m *model) historyCommand(s *history.Series, f *finding) string {
	command := "hone model history " + m.Name
	if m.hasOtherSeries {
		command += " --eval-set " + humanize.ShellQuote(s.Name)
	}
	if m.hasOtherSeries && s.Task != "" {
		command += " --task " + humanize.ShellQuote(s.Task)
	}
	for _, predicate := range api.Where(f.slice) {
		command += " --where " + humanize.ShellQuote(predicate)
	}
	return command
}

// compareCommand returns the command that compares a night's version with its predecessor.
func (m *model) compareCommand(n *history.Night) string {
	name := func(version int) string { return humanize.ShellQuote(m.Name + "@" + m.Versions[version].Name) }
	command := "hone model compare " + name(m.Predecessor(n.Version)) + " " + name(n.Version)
	if m.hasOtherSeries && len(n.EvalSets) == 1 && n.EvalSets[0] != "" {
		command += " --eval-set " + humanize.ShellQuote(n.EvalSets[0])
	}
	return command
}
