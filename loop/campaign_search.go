package loop

import (
	"hone/internal/invalid"
	"hone/loop/space"
)

// A campaign may begin with a search: SearchRounds rounds that only serve to find a good mixture. The training datasets
// of later rounds omit the search's samples.

// DatasetStart returns the first round whose samples are in the training dataset version of the given round: 1, or
// the first round after the search. KeepRounds may leave out further rounds.
func (c *Campaign) DatasetStart(round int) int {
	if round > c.SearchRounds {
		return c.SearchRounds + 1
	}
	return 1
}

// withoutSearch returns the campaign that the rounds after the search make up.
func (c *Campaign) withoutSearch() *Campaign {
	rest := *c
	rest.Samples -= min(c.Samples, c.SearchSamples)
	rest.Rounds -= c.SearchRounds
	rest.SearchSamples = 0
	rest.SearchRounds = 0
	return &rest
}

func (c *Campaign) validateSearch() error {
	switch {
	case c.SearchSamples == 0 && c.SearchRounds == 0:
		return nil
	case len(c.Make) > 0:
		return invalid.Errorf("search", "a campaign with a make list cannot search").
			WithRemedy("remove search, or make")
	case len(c.LearnFrom) == 0 && c.TiltBy == "":
		return invalid.Errorf("search", "nothing steers the search").WithRemedy("set learn_from or tilt_by")
	case c.Money != 0:
		return invalid.Errorf("search", "the search could spend all the money, and leave none for the training set").
			WithRemedy("set samples instead of money; until: [{spend: ...}] limits the spending")
	case c.SearchRounds < 1 || c.SearchRounds >= space.MaxRounds:
		return invalid.Errorf("search.rounds", "%d rounds; 1 to %d are allowed", c.SearchRounds, space.MaxRounds-1)
	case c.SearchSamples < uint64(c.SearchRounds):
		return invalid.Errorf("search.samples", "%d samples cannot fill %d rounds", c.SearchSamples, c.SearchRounds).
			WithRemedy("at least 100 for each round are useful")
	case c.Samples <= c.SearchSamples:
		return invalid.Errorf("samples", "no training samples follow the %d of the search", c.SearchSamples).
			WithRemedy("request more samples")
	case c.Rounds <= c.SearchRounds:
		return invalid.Errorf("rounds", "no round follows the %d of the search", c.SearchRounds).
			WithRemedy("request more rounds")
	}

	return nil
}
