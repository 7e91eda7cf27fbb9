package api

// BucketRetention says how long the lake's bucket keeps an object after its deletion (C35). It is zero if the store keeps
// nothing.
type BucketRetention struct {
	Cause string `json:"cause" doc:"Why the bucket may keep deleted objects"`
	Days  int    `json:"days,omitempty" doc:"For how many days at most. Omitted if Hone cannot tell"`
	// Versioned is reported as [Collected].Versioned.
	Versioned bool `json:"-"`
}
