package space

// These accessors are functions, because methods of Sampler would be part of the API of package loop.
// Callers must not modify the results.

// Of returns the space of a sampler.
func Of(s *Sampler) *Space { return s.space }

// RoundOf returns the round of a sampler.
func RoundOf(s *Sampler) *Round { return s.round }

// ComponentSamplers returns the samplers of all components of the round.
func ComponentSamplers(s *Sampler) []ComponentSampler { return s.components }

// TrainingIndices returns the indices of the training components in ComponentSamplers.
func TrainingIndices(s *Sampler) []int { return s.train }

// TargetSampler returns the sampler of the target distribution.
func TargetSampler(s *Sampler) *ComponentSampler { return &s.target }
