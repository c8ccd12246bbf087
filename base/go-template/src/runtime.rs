//! What a caller adds to the language: names for parsing, and functions and limits for running.

use super::value::Value;
use crate::error::RunError;

/// The names that a template may use in addition to Go's own.
#[derive(Debug, Clone, Copy, Default)]
pub struct Dialect {
    /// The functions of [`Runtime::call`], which replace built-in functions of the same name. If `tmpl` is listed,
    /// the engine provides it: it runs a named template and returns the output.
    pub functions: &'static [&'static str],
    /// Predefined variables, each with the field of the data that it holds.
    pub variables: &'static [(&'static str, &'static str)],
}

/// The limits and the output format of one run.
#[derive(Debug, Clone, Copy)]
pub struct Settings {
    /// Longest output, and longest result of a built-in function.
    pub text_bytes_max: usize,
    /// Bytes of all arguments and results of functions.
    pub total_bytes_max: usize,
    /// Whether the template is JSON. Printed texts are then escaped, and quoted if they are outside of a string.
    pub is_json: bool,
}

/// The caller's side of a running template. An error from any method ends the run.
pub trait Runtime {
    /// Calls one of [`Dialect::functions`].
    fn call(&mut self, name: &str, arguments: &[Value]) -> Result<Value, RunError>;

    /// Counts work, so the caller can enforce a deadline. One unit is about the cost of handling one byte.
    fn spend(&mut self, work: usize) -> Result<(), RunError>;

    /// Looks up `.name`, or a key of `index`.
    fn field(&self, value: &Value, name: &str) -> Option<Value> {
        value.field(name)
    }

    /// Calls a method without arguments, if it exists. A method hides a field of the same name.
    fn method(&self, _of: &Value, _name: &str) -> Option<Value> {
        None
    }

    /// Estimates the bytes that a function has created.
    fn result_bytes(&self, _function: &str, result: &Value) -> usize {
        result.weight()
    }
}
