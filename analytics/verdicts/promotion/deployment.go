package promotion

import "hone/api"

// This file derives which model is really in production (C51).

// Deployed returns the night of the model in production: the last one whose deployment has succeeded. It returns nil if
// production has no model of the history. Whatever names the model in production takes it from here.
func (s *Standing) Deployed() *api.Night {
	if s.unknown != "" {
		return nil
	}
	return s.deployed
}

// Undeployed returns the champion's night while another model, or none, is in production. Otherwise it returns nil.
func (s *Standing) Undeployed() *api.Night {
	if s.unknown != "" || s.Champion() == s.Deployed() {
		return nil
	}
	return s.Champion()
}

// expectDeployment notes that an entry has chosen a night's model.
func (s *Standing) expectDeployment(night *api.Night, by *api.LoopEntry) {
	if s.Deployed() != night { // a command may be killed while on_promotion replaces the earlier model
		s.HasRunOnPromotion = false
	}
	if s.unknown != "" {
		s.deployed = nil
	}

	s.FailedDeployment = nil
	s.AwaitsDeployment = by.IsRemote
	s.IsPending = by.IsRemote || by.IsPending
	s.replaced = s.deployed
	if !s.IsPending {
		s.deployed = night
	}
}

// addDelivery notes how an attempt to deploy the champion has ended.
func (s *Standing) addDelivery(e *api.LoopEntry) {
	s.AwaitsDeployment = false
	s.IsPending = false
	if e.Action == api.LoopDeployed {
		s.FailedDeployment = nil
		s.HasRunOnPromotion = s.HasRunOnPromotion || !e.IsFolderOnly
		s.deployed = s.Champion()
		s.replaced = s.deployed
		return
	}

	s.FailedDeployment = e
	s.HasRunOnPromotion = false                                   // the command may have replaced a part of the earlier model
	hasLostFolder := e.Reason != "" && s.replaced == s.Champion() // a failure of on_promotion has no reason
	if hasLostFolder {
		s.replaced = nil
	}
	s.deployed = s.replaced
}
