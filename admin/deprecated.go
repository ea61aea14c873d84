package admin

// The types Question, PastQuestion, Past and Hour also have clearer names, but keep their old name
// in the type definition, with the new name as the alias. They appear in the API of package
// console, and apidiff would report a rename as a breaking change because it does not follow
// aliases across packages.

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
