package code

// ReusedSamples is the name of the usage under which workers count the samples that they take from the lake.
const ReusedSamples = "reused_samples"
