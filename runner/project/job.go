package project

import (
	"cmp"
	"strconv"
	"strings"
)

// Job is the training of one arm for one seed.
type Job struct {
	Server   string `json:"HONE_SERVER"`
	Campaign string `json:"HONE_CAMPAIGN"`
	Arm      string `json:"HONE_ARM"`
	Seed     string `json:"HONE_SEED"`
	// Slot numbers the jobs that run at the same time, from 0.
	Slot string `json:"HONE_SLOT"`
	// FirstRound is the first round to train on: 1, or the last if the arm trains once.
	FirstRound string `json:"HONE_FIRST_ROUND"`
	// Terms is the [TermsVersion]. Without it, the callbacks of the Python package 0.7 measure the last model instead of
	// the one that the trainer keeps.
	Terms string `json:"HONE_TERMS"`
	// Dataset replaces that of each round, unless it is empty. It is nil for a script, and without the key before.
	Dataset *string `json:"HONE_ARM_DATASET,omitempty"`

	SeedIndex int    `json:"-"` // numbers the repetitions of the experiment from 0
	History   string `json:"-"` // identifies the version of the project that the job belongs to
	Resumes   bool   `json:"-"` // set if an earlier run has started the job

	// Corrects has the History of each campaign whose finished trainings the job may take over. After it has, TrainsAs
	// is the name that those knew as HONE_CAMPAIGN.
	Corrects map[string]string `json:"-"`
	TrainsAs string            `json:"-"`
}

// Variables returns the job's environment variables, apart from the server's.
func (j Job) Variables() []string {
	variables := []string{
		"HONE_CAMPAIGN=" + cmp.Or(j.TrainsAs, j.Campaign),
		"HONE_ARM=" + j.Arm,
		"HONE_SEED=" + j.Seed,
		"HONE_SLOT=" + j.Slot,
		"HONE_FIRST_ROUND=" + j.FirstRound,
		"HONE_TERMS=" + j.Terms,
	}
	if j.Dataset != nil {
		variables = append(variables, "HONE_ARM_DATASET="+*j.Dataset)
	}
	return variables
}

// Exports returns the shell command that sets the job's variables. Their values need no quotes.
func (j Job) Exports() string { return "export " + strings.Join(j.Variables(), " ") }

// NewJob returns the job that trains on a campaign from its first round. repetition counts from 0.
func (p *Project) NewJob(campaign, arm string, repetition int) Job {
	seed := (p.BaseCampaign.Seed + uint64(repetition)) % (1 << 31) // many libraries accept only 31 bits
	return Job{
		Campaign:   campaign,
		Arm:        arm,
		Seed:       strconv.FormatUint(seed, 10),
		Slot:       "0",
		FirstRound: "1",
		Terms:      strconv.Itoa(TermsVersion),
		SeedIndex:  repetition,
	}
}
