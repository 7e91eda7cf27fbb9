package space

import "hone/internal/invalid"

// validateProtected rejects protected slices that claim too much of the mixture or cannot be drawn from the
// target.
func (s *Space) validateProtected() error {
	if len(s.Protected) == 0 {
		return nil
	}

	x := NewFeasibility(s)
	target := TargetMarginals(s)
	total := 0.0
	for i, p := range s.Protected {
		field := invalid.Index("protected", i)
		if err := s.ValidateSlice(field+".slice", p.Slice); err != nil {
			return err
		}

		for j, other := range s.Protected[:i] {
			if other.Slice.Equal(p.Slice) {
				return invalid.Errorf(field+".slice", "%s is protected by protected[%d] already",
					s.Describe(p.Slice), j).
					WithRemedy("keep the greater share")
			}
		}

		if !(p.Share >= MinShare && p.Share < 1) {
			return invalid.Errorf(field+".share", "%v is not the share of a slice", p.Share).
				WithRemedy("at least %g, less than 1", MinShare)
		}

		total += p.Share
		if total > MaxProtectedShare+1e-9 {
			return invalid.Errorf(field+".share",
				"the protected slices claim %.4g of the mixture; at most %g is allowed", total, MaxProtectedShare).
				WithRemedy("lower the protected shares, so that part of the mixture can follow the evidence")
		}
		err := x.validateInTarget(target, field+".slice", p.Slice, "protect a slice whose levels have a target share")
		if err != nil {
			return err
		}
	}

	return nil
}

// MaxProtectedShare is the maximum total share of all protected slices. The rest of the mixture can follow the
// evidence.
const MaxProtectedShare = .9

// MinShare is the minimum share of a component. It is a large enough multiple of 2^-32 for quota_by to
// divide it among the levels of any factor.
const MinShare = 1e-6
