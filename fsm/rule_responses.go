package fsm

// respondSchema is the first schema version with the action respond.
const respondSchema = 10
