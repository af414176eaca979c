// SPDX-License-Identifier: Apache-2.0
//
// The type of a table's columns (table.js), for the type checker. No page loads this file.

/**
 * @template Row
 * @typedef {{key: string, title: string, cell: (row: Row) => unknown, sort?: boolean | ((row: Row) => string | number), descends?: boolean,
 *   align?: 'end', width?: string, phone?: string, hide?: 'narrow' | 'phone', hint?: (row: Row) => string | undefined}} Column
 */
export {};
