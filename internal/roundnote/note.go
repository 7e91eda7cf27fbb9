package roundnote

// Note is one remark of a round on its decision.
type Note struct {
	Code string   `json:"code" doc:"The kind of note, such as ban_expired"`
	Args []string `json:"args,omitempty" doc:"The names and figures in the note's sentence, in that order"`
}
