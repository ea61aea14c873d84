package admin

// Question, PastQuestion, Past and Hour have clearer names too, but there the new name is the alias.
// Package console uses those types in its API, and apidiff does not follow aliases across packages.

// Wrong is the former name of InvalidRequestError.
//
// Deprecated: Use InvalidRequestError.
type Wrong = InvalidRequestError

// Leads is the former name of TransferResult.
//
// Deprecated: Use TransferResult.
type Leads = TransferResult

// Operate is the former name of Operations.
//
// Deprecated: Use Operations.
type Operate = Operations
