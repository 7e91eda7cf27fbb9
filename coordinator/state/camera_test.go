package state

import "testing"

// putCamera returns the command that stores a public camera's space of the space "lab".
func putCamera(name, owner string) Command {
	c := putSpace(name, owner)
	c.PutSpace.Space.Description = "lab@1, with a fitted camera: blur=off"
	return c
}

func TestAStoredCameraSpaceFollowsItsBaseC39(t *testing.T) {
	s := atVersion(t, ProtectingLabels)
	mustApply[SpacePut](t, s, putCamera("lab_camera", "vision"))
	mustApply[SpacePut](t, s, putPrivateSpace("lab", "speech"))
	mustApply[SpacePut](t, s, putSpace("lab_camera", "vision")) // an old log replays, and the edit keeps the link

	s = restored(t, s)

	wantEqual(t, "owner", s.SpaceOwner("lab_camera"), "speech")
	wantEqual(t, "private to", s.PrivateTo(SpaceKind, "lab_camera"), "speech")
	wantEqual(t, "visible", s.VisibleTo(outsider).Has(SpaceKind, "lab_camera"), false)
}

func TestACameraSpaceCannotContradictItsBaseC39(t *testing.T) {
	s := atVersion(t, CameraPrivacy)
	mustApply[SpacePut](t, s, putSpace("lab", "vision"))
	wantRefused(t, s, Conflict, putCamera("lab_camera", "speech"))

	mustApply[SpacePut](t, s, putPrivateSpace("lab", "vision"))
	wantRefused(t, s, Conflict, putCamera("lab_camera", "vision"))
}

func TestAnotherOwnersCampaignWithTheCameraKeepsTheBasePublicC39(t *testing.T) {
	s := atVersion(t, CameraPrivacy)
	mustApply[SpacePut](t, s, putCamera("lab_camera", ""))
	other := testCampaign("d", 8, 1)
	other.Space = "lab_camera"
	other.Owner = "speech"
	other.LearnFrom[0].ModelLine = "other"
	mustApply[CampaignCreated](t, s, createCampaign(other))

	wantRefused(t, s, Conflict, putPrivateSpace("lab", "vision"))
}

func TestACameraSpaceGetsTheFirstNameThatNoUnrelatedSpaceHas(t *testing.T) {
	s := New("cluster")
	mustApply[SpacePut](t, s, putCamera("lab_camera", "speech")) // it is older than the base that it names
	mustApply[SpacePut](t, s, putSpace("lab", "vision"))
	mustApply[SpacePut](t, s, putPrivateSpace("Lab_Camera_2", "speech"))
	wantEqual(t, "before the fit", s.VisibleTo(outsider).CameraSpace("lab"), "lab_camera_3")

	mustApply[SpacePut](t, s, putCamera("lab_camera_3", "vision"))

	wantEqual(t, "after the fit", s.CameraSpace("lab"), "lab_camera_3")
	wantEqual(t, "owner of the unrelated space", s.SpaceOwner("lab_camera"), "speech")
}
