package admin

// Wrong is the former name of InvalidRequestError.
//
// Deprecated: Use InvalidRequestError.
type Wrong = InvalidRequestError

// Question is the former name of WhyRequest.
//
// Deprecated: Use WhyRequest.
type Question = WhyRequest

// PastQuestion is the former name of HistoryQuery.
//
// Deprecated: Use HistoryQuery.
type PastQuestion = HistoryQuery

// Past is the former name of History.
//
// Deprecated: Use History.
type Past = History

// Hour is the former name of TrafficHistory.
//
// Deprecated: Use TrafficHistory.
type Hour = TrafficHistory

// Leads is the former name of TransferResult.
//
// Deprecated: Use TransferResult.
type Leads = TransferResult

// Operate is the former name of Operations.
//
// Deprecated: Use Operations.
type Operate = Operations
